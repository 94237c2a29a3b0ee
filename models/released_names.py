"""Member names of earlier releases, for the classes that users' programs receive or extend.

`_aliases.py` does the same for module paths and module-level names.
"""

from __future__ import annotations

from typing import Any, Final, TypeVar

Class = TypeVar("Class", bound=type)

RENAMED_MEMBERS: Final[dict[str, dict[str, str]]] = {
    "Cluster": {
        "asked": "queried_pods",
        "kept": "protected_pods",
        "readings": "parse_cache",
        "round": "round_pods",
        "unit_of": "count_class_of",
        "unit_pods": "count_class_representatives",
        "units": "matchers",
    },
    "Context": {"all_gone": "all_evicted", "any_bought": "any_node_exists", "lands": "placement_literal"},
    "EventHandlers": {"bound": "pod_bound", "came": "pod_added", "gone": "pod_removed", "ran": "pod_updated"},
    "EvictionLimits": {"of_words": "from_document", "words": "document"},
    "FilterPlugin": {
        "in_turn": "skips_rejected_nodes",
        "is_settled": "is_state_independent",
        "judge_after": "filter_after_changes",
        "missing": "shortfalls",
        "permits": "check_exactly",
        "possible": "possible_nodes",
        "refuses": "always_rejects",
    },
    "LocalFilter": {"judge": "filter_nodes"},
    "ObjectStore": {"parts": "children_of_composite"},
    "Plugin": {"by_load": "depends_only_on_load", "follow_taints": "update_taints"},
    "PodClass": {"bounded": "checks_resources", "served": "served_by_devices"},
    "PodInfo": {
        "again": "copy",
        "but_claims": "cls_ignoring_claims",
        "guard": "min_priority_to_violate_pdb",
        "held": "fallback_criteria_met",
        "label_cls": "label_class",
        "unit": "count_class",
    },
    "Problem": {
        "asking": "classes_filtered_by",
        "belongs_to": "charged_level",
        "free_now": "initial_free",
        "most_free": "max_free",
        "most_slots": "max_slots",
        "slots_now": "initial_slots",
        "units": "eviction_units",
    },
    "SchedulingQueue": {"heeds": "can_requeue_any_pod", "punish": "retry_after_error"},
    "State": {
        "fly": "set_in_flight",
        "mark": "mark_terminating",
        "unmark": "unmark_terminating",
        "withdraw": "withdraw_nomination",
    },
    "StaticFilter": {"lacking": "node_shortfalls"},
    "Subject": {"like": "keys_of_class"},
    "VictimClass": {"charges": "pdb_indices", "free": "terminating", "guard": "min_priority_to_violate_pdb"},
}
"""For each class that is decorated with a function of this module: old name to current name."""


class _Alias:
    """A descriptor that reads and writes another attribute."""

    def __init__(self, name: str) -> None:
        self._name = name

    def __get__(self, instance: object, owner: type) -> Any:
        return getattr(owner if instance is None else instance, self._name)

    def __set__(self, instance: object, value: object) -> None:
        setattr(instance, self._name, value)


def with_released_names(cls: Class) -> Class:
    """Make the old names of a class's attributes and methods refer to the current ones."""
    for old, new in RENAMED_MEMBERS[cls.__name__].items():
        setattr(cls, old, _Alias(new))
    return cls


def with_released_hooks(cls: Class) -> Class:
    """Let the subclasses of a base class override and call its members by either name.

    An `_Alias` would not do: an override's call to `super().old_name()` would reach that override again.
    """
    renamed = RENAMED_MEMBERS[cls.__name__]

    def define_both_names(subclass: type) -> None:
        """Give both names the definition that comes first in the method resolution order."""
        for old, new in renamed.items():
            members = next(vars(base) for base in subclass.__mro__ if vars(base).keys() & {old, new})
            if old in members and new in members:
                continue
            definition = members[old] if old in members else members[new]
            setattr(subclass, old, definition)
            setattr(subclass, new, definition)

    def init_subclass(subclass: type, /, **keywords: Any) -> None:
        super(cls, subclass).__init_subclass__(**keywords)  # type: ignore[arg-type]
        define_both_names(subclass)

    define_both_names(cls)
    setattr(cls, "__init_subclass__", classmethod(init_subclass))  # noqa: B010
    return cls
