"""Moves as short strings, for assertions and failure messages."""

from kubestow.framework.dra.index import claim_keys
from kubestow.framework.state.moves import Bind, Deallocate, Leave, Mark


def format_moves(cluster, moves):
    """Moves as `bind p n`, `mark v`, `leave v`, `deallocate default/c`."""

    def format_move(move):
        match move:
            case Bind(pod, node):
                return f"bind {cluster.pods[pod].pod.name} {cluster.node_names[node]}"
            case Mark(pod):
                return f"mark {cluster.pods[pod].pod.name}"
            case Leave(pod):
                return f"leave {cluster.pods[pod].pod.name}"
            case Deallocate(claim):
                return f"deallocate {claim_keys(cluster)[claim]}"

    return [format_move(move) for move in moves]
