"""ImageLocality: prefers nodes that already have the pod's images.

Source: kube-scheduler 1.34.1 plugins/imagelocality.
"""

from typing import TYPE_CHECKING, Any, ClassVar, Final

import numpy as np

from ...models.kubernetes.images import normalized
from ..definitions import names
from ..definitions.arrays import Ints
from ..definitions.releases import ImageVolumes
from ..index.caches import Dependency, cached
from .base import MAX_NODE_SCORE, Scope, ScorePlugin

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State

_MIB: Final = 1024 * 1024
_MIN_BYTES: Final = 23 * _MIB
_MAX_BYTES_PER_CONTAINER: Final = 1000 * _MIB


class ImageLocality(ScorePlugin):
    """Scores the size of the pod's images on a node, each scaled by the share of nodes that have it."""

    name: ClassVar[str] = names.IMAGE_LOCALITY
    scope: ClassVar[Scope] = Scope.NODE

    def score_key(self, i: int) -> tuple[tuple[str, ...], int]:
        """Return the pod's images that some node has, and the number of containers that they count for."""
        if not (scaled := scaled_sizes(self.cluster)):
            return (), 0
        spec = self.cluster.pods[i].pod.spec
        images = tuple(normalized(c.image or "") for c in (*spec.init_containers, *spec.containers))
        count = len(images)
        rule = self.cluster.release.image_volumes
        if rule is not ImageVolumes.IGNORED:
            images += tuple(normalized(volume.image.reference) for volume in spec.volumes if volume.image)
        if rule is ImageVolumes.AS_CONTAINERS:
            count = len(images)
        return tuple(image for image in images if image in scaled), count

    def score(self, data: Any, state: State, i: int, nodes: Ints) -> Ints:
        """Map the total size to 0..100, from 23 MiB up to 1000 MiB per container."""
        images, count = self.score_key(i)
        total: Ints = np.zeros(self.cluster.n_nodes, dtype=np.int64)
        for image in images:
            holders, size = scaled_sizes(self.cluster)[image]
            total[holders] += size
        max_bytes = _MAX_BYTES_PER_CONTAINER * count
        clamped: Ints = np.minimum(np.maximum(total[nodes], _MIN_BYTES), max(max_bytes, _MIN_BYTES))
        return MAX_NODE_SCORE * (clamped - _MIN_BYTES) // max(max_bytes - _MIN_BYTES, 1)


@cached(Dependency.NODES)
def scaled_sizes(cluster: Cluster) -> dict[str, tuple[Ints, int]]:
    """Return the nodes that have each image, and its bytes scaled by their share of all nodes.

    If nodes report different sizes for an image, the first node's counts.
    """
    sizes: dict[str, int] = {}
    nodes_by_image: dict[str, list[int]] = {}
    for n, node in enumerate(cluster.nodes):
        for name in {name for image in node.status.images for name in image.names}:
            nodes_by_image.setdefault(name, []).append(n)
        for image in node.status.images:
            for name in image.names:
                sizes.setdefault(name, image.size_bytes)
    return {
        name: (np.array(nodes, dtype=np.int64), int(float(sizes[name]) * (len(nodes) / cluster.n_nodes)))
        for name, nodes in nodes_by_image.items()
    }
