# Usage
#   sh plan.sh              dry run: checks the plan against the cluster and lists the steps
#   APPLY=1 sh plan.sh      applies it; after an error or Ctrl-C it cleans up
#   CLEANUP=1 sh plan.sh    cleans up after a run that was killed. It removes the policy kubestow-steering, the
#                           gate kubestow/steering, the taint kubestow/hold, the label kubestow/lock, and the
#                           cordons of nodes labelled kubestow/temporary-cordon. Evictions are not undone.
#
#   KUBECTL          the command, such as 'kubectl --context test'; it runs with KUBERC=off, so no kuberc applies
#   WAIT_SECONDS     timeout of each wait (600)
#   RETRY_SECONDS    how long requests are repeated while the API server is unavailable (120)
#   POLL_SECONDS     polling interval (1)
#   ALLOW_NEW_PODS   1 skips the check that the steps still fit beside pods that have arrived since the plan
#   MAINTAIN         rolling drains, required: a command that is run with the name of each empty node
#   CORDON           solve plans: 0 closes no nodes; use it only while no other scheduler runs
