#!/bin/sh
# Applies a kubestow plan with kubectl.
#
#   sh plan.sh              dry run: checks the plan against the cluster and lists the steps
#   APPLY=1 sh plan.sh      applies it, and stops at the first deviation
#   CLEANUP=1 sh plan.sh    removes the gates, policy and temporary cordons of a run that was killed
#
#   KUBECTL          the command, such as 'kubectl --context test'
#   WAIT_SECONDS     timeout of each wait (600)
#   POLL_SECONDS     polling interval (1)
#   ALLOW_NEW_PODS   1 accepts pods that have arrived on target nodes since the plan was made
#   MAINTAIN         rolling drains: a command that is run with the name of each empty node
#   CORDON           solve plans: 0 cordons no nodes; use it only while no other scheduler runs
set -euf
KUBECTL=${KUBECTL:-kubectl}
APPLY=${APPLY:-0}
WAIT_SECONDS=${WAIT_SECONDS:-600}
POLL_SECONDS=${POLL_SECONDS:-1}
current='' completed='' detail=''

fail() {
  printf 'plan: %s\n' "$1" >&2
  exit 1
}

case $WAIT_SECONDS in *[!0-9]*) fail 'WAIT_SECONDS must be an integer' ;; esac
case $POLL_SECONDS in *[!0-9.]*) fail 'POLL_SECONDS must be a number' ;; esac

# doing DESCRIPTION: announce a step; false in a dry run
doing() {
  if [ "$APPLY" != 1 ]; then
    printf 'would %s\n' "$1"
    return 1
  fi
  [ -z "$current" ] || completed="$completed  $current
"
  current=$1
  printf '%s\n' "$1"
}

# poll SECONDS COMMAND...: repeat a command until it succeeds; false after the timeout
poll() {
  deadline=$(($(date +%s) + $1))
  detail=''
  shift
  until "$@"; do
    [ "$(date +%s)" -lt "$deadline" ] || return 1
    sleep "$POLL_SECONDS"
  done
}

wait_until() {
  poll "$WAIT_SECONDS" "$@" || fail "$current: not within $WAIT_SECONDS seconds${detail:+: $detail}"
}
