"""How long a step will take, as a multiple of the measured time of an earlier one.

Machines differ severalfold, but these ratios hardly do. `python -m benchmarks predictions` prints each beside
its measured value.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True, eq=False)
class Prediction:
    """A `fixed` multiple of a reference time, plus up to `for_all_pods` by the share of pods handled."""

    fixed: float
    for_all_pods: float = 0.0

    def seconds(self, reference_seconds: float, share_of_pods: float = 0.0) -> float:
        """Return the time of the step."""
        return (self.fixed + self.for_all_pods * share_of_pods) * reference_seconds


# A round's *output* is building, replaying and explaining its plan. It is predicted from the time of:
OUTPUT_BY_INDEXING: Final = Prediction(2.5)
OUTPUT_BY_CLASSES: Final = Prediction(0.55, 0.85)  # indexing and classes; an eviction counts as two pods
OUTPUT_BY_DECODING: Final = Prediction(3.5)  # passing a solution through the filters; for one plan or both
OUTPUT_BY_REPLAY: Final = Prediction(5.0)  # replaying greedy's steps; indexing and `DIAGNOSIS` are added
DIAGNOSIS: Final = Prediction(0.13)  # the messages of unscheduled pods, from the time of greedy

# From the time of a round's output:
OUTPUT_OF_BOTH_PLANS: Final = Prediction(1.6)
EXPLAINING: Final = Prediction(0.3)
PRINTING: Final = Prediction(0.3)  # one plan
COMPARING: Final = Prediction(0.75)  # receiving greedy's plan, finding its root causes and comparing it
SPARING: Final = Prediction(0.75)  # up to three passes that undo violating evictions

# From the time to index the input: the rest of a round of moves, its first plan and its output.
MOVES_ANSWER: Final = Prediction(6.0)

# From the time to index a round of moves:
FIRST_MOVES: Final = Prediction(1.4)  # the first plan of the search
ORDERING_MOVES: Final = Prediction(0.0, 5.0)  # several passes; a plan that is cut short frees far fewer nodes
FINAL_PASS: Final = Prediction(0.0, 2.0)  # orders the moves once or twice and replays them
MOVES_OUTPUT: Final = Prediction(0.4, 0.8)
REINDEXING: Final = Prediction(0.6)
DRAIN_ORDER: Final = Prediction(0.0, 1.5)
DRAIN_REPLAY: Final = Prediction(0.0, 0.5)
DRAIN_PREFERENCES: Final = Prediction(0.0, 1.5)
DRAIN_OUTPUT: Final = Prediction(0.5, 1.5)
FURTHER_ROUND: Final = Prediction(0.7)  # it reuses the replacements of the first
FIRST_BOUNDS: Final = Prediction(1.3)  # of a consolidation
ESTIMATED_PLAN: Final = Prediction(1.5)  # the round after a large purchase, and the replay of its bindings

# From the time to index a cluster with a sample of the nodes for sale; the share is that of the pending pods:
PURCHASE_WITH_GREEDY: Final = Prediction(0.8, 12.0)
PURCHASE_WITH_BINDINGS: Final = Prediction(0.8, 9.0)
PURCHASE_OUTPUT: Final = Prediction(0.9, 0.6)
OFFER_REJECTIONS: Final = Prediction(0.6)

# From the time of greedy on some copies of a pod:
ROUND_OF_COPIES: Final = Prediction(2.0)
ROUND_OF_DOUBLED_COPIES: Final = Prediction(6.0)  # greedy on twice the copies, and then their round
