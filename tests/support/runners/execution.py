"""The execution of an answer, from a new index and without a time limit."""

from kubestow.planners.apply.execution import build_execution, with_refusal


def with_execution(answer, snapshot):
    return with_refusal(answer.model_copy(update={"execution": build_execution(answer, snapshot)}))
