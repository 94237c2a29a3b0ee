set -euf
KUBECTL=${KUBECTL:-kubectl}
APPLY=${APPLY:-0}
WAIT_SECONDS=${WAIT_SECONDS:-600}
RETRY_SECONDS=${RETRY_SECONDS:-120}
POLL_SECONDS=${POLL_SECONDS:-1}
current='' completed='' detail='' context='' connected=0

fail() {
  printf 'plan: %s\n' "$1" >&2
  exit 1
}

case $WAIT_SECONDS in *[!0-9]*) fail 'WAIT_SECONDS must be an integer' ;; esac
case $RETRY_SECONDS in *[!0-9]*) fail 'RETRY_SECONDS must be an integer' ;; esac
case $POLL_SECONDS in *[!0-9.]*) fail 'POLL_SECONDS must be a number' ;; esac

# send BODY ARGUMENT...: run kubectl. Once the server has answered, requests are repeated while it is unavailable.
send() {
  payload=$1 retry_deadline=''
  shift
  until {
    error=$({
      output=$(printf '%s' "$payload" | KUBERC=off $KUBECTL "$@" ${context:+"--context=$context"}) &&
        { [ -z "$output" ] || printf '%s\n' "$output" >&3; }
    } 2>&1)
  } 3>&1; do
    if [ "$connected" = 0 ] || ! is_transient; then
      printf '%s\n' "$error" >&2
      return 1
    fi
    sleep "$POLL_SECONDS"
  done
}

is_transient() {
  case $error in
    *'nable to connect'* | *'onnection refused'* | *'was refused'* | *'onnection reset'* | *'onnection lost'* | \
      *EOF* | *GOAWAY* | *'i/o timeout'* | *'handshake timeout'* | *'(ServiceUnavailable)'* | *'Timeout)'* | \
      *'etcdserver: '* | *'shutting down'* | *'not yet ready'* | *'currently unable'*)
      last_outage=$(date +%s)
      retry_deadline=${retry_deadline:-$((last_outage + RETRY_SECONDS))}
      [ "$last_outage" -lt "$retry_deadline" ]
      ;;
    # A server that has just started denies requests until it has loaded its roles.
    *'(Forbidden)'*) [ -n "$retry_deadline" ] && [ "$(date +%s)" -lt $((last_outage + 10)) ] ;;
    *) return 1 ;;
  esac
}

# is_gone ERROR: whether a request failed because its pod no longer exists
is_gone() {
  case $1 in *'(NotFound)'* | *'UID in'*) ;; *) return 1 ;; esac
}

kube() {
  send '' "$@"
}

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
