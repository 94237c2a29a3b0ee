"""Random choices shared by the generators of all families."""


class Choices:
    """A source of random choices, and the optional features ("kinds") that one round uses.

    `shares` maps each kind to the probability that a round uses it.
    """

    def __init__(self, rng, shares):
        self.rng = rng
        self.kinds = {kind for kind, share in shares.items() if self.chance(share)}

    def uses(self, kind):
        return kind in self.kinds

    def chance(self, share):
        return self.rng.random() < share

    def pick(self, *choices):
        return self.rng.choice(choices)
