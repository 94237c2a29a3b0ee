"""The rules of facts agree between their type, their words, their uses and the manual."""

import ast
from typing import get_args

from support.docs.fact_table import PAGE, updated_page, values_of

from kubestow.models.fact_rules import FactRule, FactValues
from kubestow.reports.diagnosis.rules import RULES


def test_reference_is_up_to_date():
    page = PAGE.read_text(encoding="utf-8")
    assert updated_page(page) == page, "run `make examples`"


def test_every_rule_has_words_and_typed_values():
    assert set(get_args(FactRule)) == RULES.keys()
    assert set().union(*map(values_of, RULES)) <= FactValues.__optional_keys__


def test_facts_are_stated_with_the_values_that_their_words_need():
    sources = (path.read_text(encoding="utf-8") for path in (PAGE.parents[2] / "planners").rglob("*.py"))
    nodes = (node for text in sources if "fact(" in text for node in ast.walk(ast.parse(text)))
    calls = [node for node in nodes if isinstance(node, ast.Call) and getattr(node.func, "id", "") == "fact"]
    assert calls
    for call in calls:
        first = call.args[0]
        for rule in (first.body, first.orelse) if isinstance(first, ast.IfExp) else (first,):
            if isinstance(rule, ast.Constant):
                assert values_of(rule.value) <= {each.arg for each in call.keywords}, ast.unparse(call)
