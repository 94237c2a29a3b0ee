"""A union-find structure, for grouping items that are connected directly or through others."""


class DisjointSets:
    """A partition of the integers below `size`, initially into single elements."""

    def __init__(self, size: int) -> None:
        self._parent = list(range(size))

    def find(self, element: int) -> int:
        """Return the representative of an element's set."""
        while self._parent[element] != element:
            self._parent[element] = self._parent[self._parent[element]]  # halves the path
            element = self._parent[element]
        return element

    def union(self, first: int, second: int) -> None:
        """Merge the sets of two elements."""
        self._parent[self.find(first)] = self.find(second)
