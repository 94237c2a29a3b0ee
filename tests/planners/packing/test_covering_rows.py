"""The aggregate relaxation omits the covering rows that earlier ones imply, and no others."""

import pytest
from support.assertions.plans import OPTIONS
from support.builders.core import cluster, node, pod

from kubestow.encoders.build import build_problem
from kubestow.models import tiers
from kubestow.planners.rebalance.relaxation import MoveRelaxation
from kubestow.planners.rebalance.round import MoveRequest, move_round
from kubestow.runtime.deadline import NEVER

N_NODES = 8


def relaxation_of(n_workloads, replicas):
    """Each node is half full, and some small workloads have one replica on each of the first nodes."""
    nodes = [node(f"n{n}", cpu="4") for n in range(N_NODES)]
    pods = [pod(f"big-{n}").owned("ReplicaSet/big").req(cpu="1900m").on(f"n{n}") for n in range(N_NODES)]
    for app in map("app-{}".format, range(n_workloads)):
        for n in range(replicas):
            replica = pod(f"{app}-{n}").owned(f"ReplicaSet/{app}").req(cpu="1m").label(app=app)
            pods.append(replica.anti("hostname", {"app": app}).on(f"n{n}"))
    round_ = move_round(cluster(nodes, pods), MoveRequest(goal="free-nodes"))
    problem = build_problem(round_.cluster, mobility=round_.mobility)
    return MoveRelaxation(problem, [tiers.FREE_NODES, tiers.MOVES])


@pytest.mark.parametrize("replicas, max_free_nodes", [(3, 4), (6, 2)])
def test_further_workloads_with_anti_affinity_add_no_rows(replicas, max_free_nodes):
    one, many = relaxation_of(1, replicas), relaxation_of(10, replicas)
    assert len(many.variables.model.proto.constraints) == len(one.variables.model.proto.constraints)
    assert many.solve(tiers.FREE_NODES, (), OPTIONS, NEVER).bound == max_free_nodes
