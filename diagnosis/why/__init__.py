"""Prove why a pod or pod group is pending, for `explain --why`.

The pod or group is the *subject*. A *reason* is one rule of the input that applies to it, such as a taint or
a request, and to *lift* a reason is to remove that rule. If some plan places the subject, the answer is the
cost to other pods. Otherwise it is a *core*: a minimal set of reasons that keeps the subject pending. Start
reading at `question`.
"""
