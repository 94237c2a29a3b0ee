"""The device model is validated against the exhaustive search, and its parts against enumeration."""

from dataclasses import replace
from itertools import product

import numpy as np
import pytest
from support.applicable import require, retry_until_applicable
from support.assertions.plans import OPTIONS
from support.generators.device_layouts import tiny_layouts
from support.oracle.exhaustive import best_plan
from support.paths import ROOT
from support.runners.kernels import model_of
from support.runners.search_params import only_methods, set_search_parameters
from support.sweeps import seeds

from kubestow.framework.build import build_cluster
from kubestow.instances.manifests import snapshot_of
from kubestow.solver.api import solve
from kubestow.solver.arrays.decoding import assignment_of, decode
from kubestow.solver.baseline import greedy_outcome
from kubestow.solver.device_model.states import binding_meters, state_graph
from kubestow.solver.search import array_search
from kubestow.solver.search.array_methods import LocalSearchMethod
from kubestow.solver.search.relaxation_methods import RelaxedMethod


@pytest.mark.parametrize("seed", seeds(few=25, full=300))
def test_array_methods_reach_the_oracles_placements_and_no_filter_rejects_them(seed, monkeypatch):
    set_search_parameters(monkeypatch, small_model=0)
    only_methods(monkeypatch, LocalSearchMethod, RelaxedMethod)
    attempts = []
    monkeypatch.setattr(array_search, "decode", lambda *args: attempts.append(decode(*args)) or attempts[-1])
    snapshot = tiny_layouts(seed)
    first = solve(snapshot, replace(OPTIONS, work_limit=1.5, tiers=1)).tiers[0]
    assert first.value == best_plan(build_cluster(snapshot)).tiers[first.name][1] <= first.bound
    assert not any(attempt.rejected for attempt in attempts)


@pytest.mark.parametrize("seed", seeds(few=20, full=200))
@retry_until_applicable
def test_allocators_devices_have_a_choice_that_decodes_to_valid_devices(seed):
    model = model_of(tiny_layouts(seed))
    outcome, _ = greedy_outcome(model.problem.cluster)
    require(model.devices.slots and outcome.placed and outcome.admissible)
    assignment = assignment_of(model, outcome)
    assert np.count_nonzero(assignment.cards) == len(outcome.placed)
    again = decode(model, assignment, np.zeros(len(model.class_size), bool), outcome).outcome()
    assert sorted(assignment_of(model, again).cards) == sorted(assignment.cards)


@pytest.mark.parametrize("seed", seeds(few=20, full=200))
@pytest.mark.parametrize("scale, n_uses", [(4, 4), (1_000, 40)])
def test_graph_has_a_path_for_all_uses_that_fit_and_a_small_one_for_no_others(scale, n_uses, seed):
    rng = np.random.default_rng(seed)
    start, uses = rng.integers(scale, 3 * scale, size=(1, 2)), rng.integers(scale, size=(n_uses, 2))
    graph = state_graph(start, uses)
    assert (graph.successor <= np.arange(graph.successor.shape[1])).all()
    for sequence in rng.integers(n_uses, size=(200, 4)):
        [state] = graph.starts
        for use in sequence:
            state = graph.successor[use, state] if state >= 0 else -1
        fits = (uses[sequence].sum(axis=0) <= start).all()
        assert (state >= 0) == fits if scale == 4 else (state >= 0) >= fits


@pytest.mark.parametrize("seed", seeds(few=20, full=200))
def test_binding_meters_imply_the_others(seed):
    rng = np.random.default_rng(seed)
    capacity, uses = rng.integers(2, 8, size=5), rng.integers(3, size=(3, 5))
    is_within = np.array(list(product(range(9), repeat=3))) @ uses <= capacity
    assert (is_within[:, binding_meters(capacity, uses)].all(axis=1) == is_within.all(axis=1)).all()


@pytest.mark.slow
@pytest.mark.parametrize("shape, n_cards", [("mig", 8), ("nic", 4), ("two-capacities", 8)])
def test_round_with_a_drivers_slices_has_one_layout_and_is_proven(shape, n_cards, monkeypatch):
    monkeypatch.syspath_prepend(ROOT)
    from benchmarks.gate.drivers import driver_cluster

    snapshot = snapshot_of(driver_cluster(1, n_nodes=16, shape=shape))
    [layout] = model_of(snapshot).devices.layouts
    assert (len(layout.cards), len(set(layout.card_types))) == (n_cards, 1)
    assert solve(snapshot, replace(OPTIONS, work_limit=5)).status == "OPTIMAL"
