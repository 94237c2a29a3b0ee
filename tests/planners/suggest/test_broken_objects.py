"""If one object of a healthy cluster breaks, the first screen names it, even without a fix."""

import pytest
from support.builders.core import budget
from support.generators.broken_clusters import DEVICE_FAULTS, NODE_FAULTS, OTHER_FAULTS, Site
from support.sweeps import seeds

import kubestow as ks
from kubestow.planners.suggest import fixes

pytestmark = pytest.mark.parametrize("seed", seeds(3, 30))
SEARCH = {"workers": 1, "time_limit": 600}
SCREEN_LINES = 24


@pytest.fixture(autouse=True)
def only_causes(monkeypatch):
    monkeypatch.setattr(fixes, "with_fixes", lambda _, causes, *__: (causes, False))


def check_names(result, words):
    screen = " ".join(" ".join(str(result).splitlines()[:SCREEN_LINES]).split())
    assert [word for word in words if word not in screen] == [], screen


def test_healthy_cluster_has_no_finding(seed):
    summary = ks.pending(Site(seed).snapshot(), **SEARCH).summary
    assert (summary.scheduled, summary.causes, summary.victims) == (summary.pending, (), ())


@pytest.mark.parametrize("fault", [*NODE_FAULTS, *DEVICE_FAULTS, *OTHER_FAULTS])
def test_fault_around_a_gang(fault, seed):
    site = Site(seed)
    words = fault(site, site.rng.choice(site.rack))
    check_names(ks.pending(site.snapshot(), **SEARCH), words)


@pytest.mark.parametrize("fault", NODE_FAULTS)
def test_fault_on_the_node_of_a_shared_claim(fault, seed):
    site = Site(seed)
    words = fault(site, site.host)
    check_names(ks.pending(site.snapshot(), **SEARCH), [*words, "ResourceClaim default/model"])


@pytest.mark.parametrize("fault", NODE_FAULTS)
def test_fault_on_the_last_free_node(fault, seed):
    site = Site(seed)
    words = fault(site, site.web[-1])
    check_names(ks.pending(site.snapshot(), **SEARCH), words)


@pytest.mark.parametrize("name, allowed", [("budget", 0), ("duplicate", 1)])
def test_budget_that_blocks_a_drain(name, allowed, seed):
    site = Site(seed)
    del site.objects[f"shop-{len(site.web) - 1}"]
    assert ks.drain(site.snapshot(), site.web[:1], **SEARCH).answer.verdict == "possible"
    site.add(name, budget("culprit", app="shop", min_available=len(site.web) - 1 - allowed))
    check_names(ks.drain(site.snapshot(), site.web[:1], **SEARCH), ["default/culprit", "fix:", "kubectl"])
