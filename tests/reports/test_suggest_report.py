"""The text of `kubestow suggest` claims only what is proven."""

import io

import pytest

from kubestow.models.pending import Fix
from kubestow.models.results.suggest import SuggestDocument, SuggestedStep, Suggestion, Suggestions
from kubestow.reports.diagnosis.suggest import suggest_report
from kubestow.reports.terminal.output import show
from kubestow.reports.terminal.page import LINES

STEP = SuggestedStep(kind="uncordon", object="Node n", text="uncordon it", cost=1)
SUGGESTION = Suggestion(
    cost=1,
    cheapest=True,
    proven=True,
    steps=(STEP,),
    placed={"shop/web": "n"},
    left_out=(),
    evicted=(),
    changes={},
    kubectl=("kubectl uncordon n",),
    fix=Fix(subject="Pod shop/web", steps=(STEP,), places=1),
)


def render(suggestions=(), others_may_wait=False, copies=1, **fields):
    answer = Suggestions(
        subject="Pod shop/web",
        priority=5,
        pods=("shop/web",),
        alike=("shop/web-1", "shop/web-2"),
        suggestions=suggestions,
        **{"answer": "suggestions", "complete": False, "menu": 3, "trials": 1, "rounds": 2, **fields},
    )
    document = SuggestDocument(
        instance="test",
        status="OPTIMAL",
        others_may_wait=others_may_wait,
        answers=(answer,) * copies,
        limits=None,
        wall_seconds=1.0,
        interrupted=False,
    )
    file = io.StringIO()
    show(suggest_report(document), file)
    return file.getvalue()


def test_equivalent_pods_are_counted():
    assert render((SUGGESTION,)).startswith(
        "test: shop/web, one of 3 similar pending pods, would run after a change (priority 5)"
    )


@pytest.mark.parametrize(
    "changes, expected",
    [
        pytest.param({}, "1: the pod then runs on node n\n", id="all is proven"),
        pytest.param(
            {"cheapest": False},
            "1: the pod then runs on node n; a cheaper change may exist\n",
            id="cheaper change is undecided",
        ),
        pytest.param(
            {"proven": False},
            "1: the pod then runs on node n; the plan is not proven optimal\n",
            id="the plan is not proven",
        ),
        pytest.param(
            {"evicted": ("shop/a",), "left_out": ("shop/b",)},
            "1: the pod then runs on node n; shop/a would be evicted; shop/b would be left unscheduled\n",
            id="other pods are evicted or displaced",
        ),
    ],
)
def test_suggestion_line_shows_caveats(changes, expected):
    assert expected in render((SUGGESTION.model_copy(update=changes),), others_may_wait=True)


@pytest.mark.parametrize(
    "fields, expected",
    [
        pytest.param(
            {"answer": "open"},
            "stays pending; time ran out before a helpful change was found",
            id="time ran out",
        ),
        pytest.param({"answer": "nothing"}, "No set of these steps helps.", id="nothing helps"),
        pytest.param({"answer": "placed"}, "runs in an optimal plan without any change", id="it is placed"),
    ],
)
def test_answer_without_suggestion_is_explained(fields, expected):
    assert expected in render(**fields)


def test_conclusion_claims_only_what_is_proven():
    assert "The first is the cheapest that helps and leaves no other pod worse off." in render((SUGGESTION,))
    assert "A cheaper one than the first may exist. The search considered 3 steps." in render(
        (SUGGESTION.model_copy(update={"cheapest": False}),)
    )
    assert "there is no further alternative" in render((SUGGESTION,), complete=True)


def test_many_answers_are_counted_and_get_row_each():
    lines = render((SUGGESTION,), copies=200).splitlines()
    assert len(lines) <= LINES
    assert lines[0] == "test: of 200 kinds of pending pods, 200 would run after a change"
    assert lines[5].split() == ["Pod", "shop/web", "2", "uncordon", "it", "(Node", "n)"]


def test_few_answers_keep_their_commands():
    assert render((SUGGESTION,), copies=2).count("kubectl uncordon n") == 2
