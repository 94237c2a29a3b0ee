"""Programs written against earlier releases can still call and override renamed members."""

import numpy as np
import pytest

import kubestow as ks
from kubestow.encoders import Context, Family
from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.framework.definitions.status import Code
from kubestow.framework.events.objects import ObjectStore
from kubestow.framework.plugins import FACTORIES, FilterPlugin, LocalFilter, Plugin, StaticFilter
from kubestow.framework.queue.handlers import EventHandlers
from kubestow.framework.queue.scheduling_queue import SchedulingQueue
from kubestow.models.eviction_limits import EvictionLimits
from kubestow.models.released_names import RENAMED_MEMBERS
from kubestow.planners.diagnosis.why.reasons import Subject

ROUND = ks.cluster(
    ks.node("a", cpu="1"),
    ks.node("b", cpu="1"),
    ks.pod("victim").req(cpu="1").on("a"),
    ks.pod("pending").req(cpu="1").priority(10).times(2),
)
HOOK_BASES = (Plugin, FilterPlugin, LocalFilter, StaticFilter)


def test_every_old_name_gives_the_current_member():
    problem = build_problem(build_cluster(ROUND.snapshot))
    instances = [problem, problem.cluster, problem.state, problem.cluster.pods[0], Context(problem)]
    instances += [problem.classes[0], problem.victims[0]]
    owners = {type(instance).__name__: instance for instance in instances}
    classes = (*HOOK_BASES, EventHandlers, EvictionLimits, ObjectStore, SchedulingQueue, Subject)
    owners |= {cls.__name__: cls for cls in classes}
    assert owners.keys() == RENAMED_MEMBERS.keys()
    for name, renamed in RENAMED_MEMBERS.items():
        for old, new in renamed.items():
            by_old_name, by_new_name = getattr(owners[name], old), getattr(owners[name], new)
            assert by_old_name is by_new_name or by_old_name == by_new_name, (name, old)


def test_assignment_to_old_name_sets_current_attribute():
    info = build_cluster(ROUND.snapshot).pods[0]
    info.guard = 7
    assert info.min_priority_to_violate_pdb == 7


def test_override_under_old_name_is_called_and_reaches_base_through_super():
    class Old(FilterPlugin):
        in_turn = True

        def refuses(self, i):
            return not super().refuses(i)

    plugin = Old(None, None)
    assert plugin.skips_rejected_nodes
    assert plugin.always_rejects(0)
    assert not FilterPlugin(None, None).always_rejects(0)


def test_override_in_mixin_under_old_name_is_called():
    class Mixin:
        def by_load(self, data):
            return True

    class Old(Mixin, FilterPlugin):
        pass

    assert Old(None, None).depends_only_on_load(None)


@pytest.mark.parametrize("plugin", FACTORIES.values(), ids=FACTORIES)
def test_built_in_plugin_uses_no_old_name_for_another_purpose(plugin):
    old_names = {
        old for base in HOOK_BASES if issubclass(plugin, base) for old in RENAMED_MEMBERS[base.__name__]
    }
    assert not [old for old in old_names if getattr(getattr(plugin, old), "__name__", None) == old]


def test_constraint_written_with_old_names_limits_the_plan():
    class NotOnB(LocalFilter):
        name = "NotOnB"
        codes = (Code.SUCCESS, Code.UNRESOLVABLE)

        def pre_filter(self, state, i):
            return np.array([name == "b" for name in self.cluster.node_names], dtype=np.uint8)

        def judge(self, data, state, i, nodes):
            return data[nodes]

        def fork(self, data, state, i, n):
            return int(data[n])

        def check(self, fork):
            return fork

        def reasons(self, fork, verdict):
            return ("node(s) were named b",)

    def encode(ctx):
        for cls in ctx.problem.asking("NotOnB", ctx.problem.classes):
            is_on_b = ctx.lands(cls, [ctx.problem.cluster.node_names.index("b")])
            if is_on_b is not None:
                ctx.model.add(is_on_b == 0)

    with ks.constraint(NotOnB, Family("NotOnB", lambda problem: True, encode)):
        solution = ks.solve(ROUND, workers=1)
    assert list(solution.placed.values()) == ["a"]
    assert solution.proven
