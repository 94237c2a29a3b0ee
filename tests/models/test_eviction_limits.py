"""Pod selectors in eviction limits."""

import pytest

from kubestow.models.eviction_limits import EvictionLimits, PodSelector


@pytest.mark.parametrize(
    "text, matches",
    [
        pytest.param("app=web", True, id="labels, in every namespace"),
        pytest.param("app in (db, web)", True, id="a list of values"),
        pytest.param("app!=web", False, id="other labels"),
        pytest.param("example.com/app=web", False, id="key prefix is not a namespace"),
        pytest.param("shop:app=web", True, id="labels in the pod's namespace"),
        pytest.param("bank:app=web", False, id="the same labels in another namespace"),
        pytest.param("shop:", True, id="the whole namespace"),
        pytest.param("bank:", False, id="another namespace"),
        pytest.param(" app=web ", True, id="surrounding spaces"),
    ],
)
def test_selector_matches_namespace_and_labels(text, matches):
    selector = PodSelector.parse(text)
    assert selector.matches("shop", {"app": "web"}) is matches
    assert PodSelector.parse(str(selector)) == selector


@pytest.mark.parametrize(
    "text, message",
    [
        pytest.param("", "selector is empty", id="nothing"),
        pytest.param("  ", "selector is empty", id="blanks"),
        pytest.param(":app=web", "a namespace must be a DNS label", id="no namespace before the colon"),
        pytest.param("a:b:app=web", "a namespace must be a DNS label", id="two colons"),
        pytest.param("app=web,", "found the end but", id="a comma at the end"),
    ],
)
def test_invalid_selector_raises(text, message):
    with pytest.raises(ValueError, match=message):
        PodSelector.parse(text)


@pytest.mark.parametrize(
    "limits, limited, protected",
    [
        pytest.param(EvictionLimits(), False, False, id="no limit"),
        pytest.param(EvictionLimits(evictions=0), True, True, id="zero evictions protect every pod"),
        pytest.param(EvictionLimits(evictions=1), True, False, id="a positive limit protects no pod"),
        pytest.param(EvictionLimits(violations=0), True, False, id="zero violations protect no pod"),
        pytest.param(
            EvictionLimits(never=(PodSelector("app=web"),)), True, True, id="selector matches the pod"
        ),
        pytest.param(
            EvictionLimits(never=(PodSelector("app=db"),)), True, False, id="selector matches other pods"
        ),
    ],
)
def test_only_zero_evictions_or_matching_selector_protects_pod(limits, limited, protected):
    assert bool(limits) is limited
    assert limits.spares("shop", {"app": "web"}) is protected
