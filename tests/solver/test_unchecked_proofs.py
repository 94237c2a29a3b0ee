"""An answer that relies on a round says if that round's proof is unchecked."""

import pytest
from support.builders.what_if import cluster, node, pod

import kubestow as ks
from kubestow.solver import round as solver_round
from kubestow.solver.unchecked_proofs import UNCHECKED_ROUND


def notes_of_suggest(snapshot):
    return ks.suggest(snapshot, alternatives=1, workers=1).answer.notes


def notes_of_why(snapshot):
    return ks.why(snapshot, "shop/large", workers=1).to_dict().get("notes", ())


def notes_of_study(snapshot):
    return ks.Study([snapshot], workers=1).run().notes


@pytest.mark.parametrize("notes_of", [notes_of_suggest, notes_of_why, notes_of_study])
@pytest.mark.parametrize("checked", [None, False])
def test_note_follows_the_tiers_of_the_rounds(notes_of, checked, monkeypatch):
    bound_fields = solver_round.bound_fields

    def marked(*arguments):
        fields = bound_fields(*arguments)
        return fields | {
            "tiers": tuple(tier.model_copy(update={"checked": checked}) for tier in fields["tiers"])
        }

    monkeypatch.setattr(solver_round, "bound_fields", marked)
    pods = pod("large", cpu="2"), pod("a", cpu="1"), pod("b", cpu="1")
    notes = notes_of(cluster(node("n", cpu="2"), *pods))
    assert any(UNCHECKED_ROUND in note for note in notes) == (checked is False)
