"""How controllers create, recreate and remove pods."""

from ..deferred import defer_modules

defer_modules(
    __name__, "controller_doubts", "jobs", "new_volumes", "pod_factory", "revisions", "rollouts", "scaling"
)
