"""The nominator tracks which pods are nominated to which nodes."""

from support.builders.changes import Queue
from support.builders.core import node, pod

from kubestow.framework.queue.nominator import Nominator


def nominated_names(nominator, name):
    return [nominated_pod.name for nominated_pod in nominator.pods_on(name)]


def test_pod_status_adds_nomination():
    nominator = Nominator()
    nominator.add(pod("a").nominated("n").build())
    nominator.add(pod("b").nominated("n").build())
    nominator.add(pod("c").build())
    assert nominated_names(nominator, "n") == ["a", "b"]
    assert nominator.node_of(pod("b").build()) == "n"
    nominator.delete(pod("a").build())
    assert nominated_names(nominator, "n") == ["b"]
    assert nominated_names(nominator, "m") == []


def test_explicit_nomination_overrides_status():
    nominator = Nominator()
    nominator.add(pod("a").nominated("n").build(), "m")
    assert nominated_names(nominator, "m") == ["a"]
    nominator.add(pod("a").nominated("n").build(), "")
    assert nominator.node_of(pod("a").build()) is None


def test_bound_pod_is_not_nominated():
    nominator = Nominator()
    nominator.add(pod("a").nominated("n").on("n").build())
    assert nominated_names(nominator, "n") == []


def test_nomination_survives_unrelated_update():
    nominator = Nominator()
    nominator.add(pod("a").build(), "m")
    nominator.update(pod("a").build(), pod("a").label(v="2").build())
    assert [nominated_pod.metadata.labels for nominated_pod in nominator.pods_on("m")] == [{"v": "2"}]


def test_status_update_changes_nomination():
    nominator = Nominator()
    nominator.add(pod("a").build(), "m")
    nominator.update(pod("a").build(), pod("a").nominated("n").build())
    assert nominator.node_of(pod("a").build()) == "n"
    nominator.update(pod("a").nominated("n").build(), pod("a").build())
    assert nominator.node_of(pod("a").build()) is None


def test_queue_keeps_nominator_current():
    queue = Queue(node("n"), pod("a").nominated("n"))
    nominator = queue.queue.nominator
    assert nominated_names(nominator, "n") == ["a"]
    queue.change(pod("a").nominated("n"), pod("a").nominated("m"))
    assert nominator.node_of(pod("a").build()) == "m"
    queue.remove(pod("a").nominated("m"))
    assert nominator.node_of(pod("a").build()) is None
