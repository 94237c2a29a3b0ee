# Moving pods. A pod and its successive replacements share a slot, whose fields are in $work/journal.
# evict and place only fill a batch; settle moves its pods together.
turn=0 rank=0

# queue DESCRIPTION FUNCTION ARGUMENT...: like step, for functions that announce their own requests
queue() {
  if [ "$APPLY" != 1 ]; then
    printf 'would %s\n' "$1"
    return 0
  fi
  shift
  "$@"
}

# record SLOT FIELD=VALUE...
record() {
  (IFS='|' && printf '%s\n' "$*") >>"$work/journal"
}

# stop_pod NAMESPACE/NAME UID: evict a pod that gets no replacement
stop_pod() {
  release_late_pods
  wait_until request_eviction "$1" "$2" ''
}

# evict SLOT NODE gate|hold|none DELAYED: with DELAYED, once the pods that block its target are gone
evict() {
  turn=$((turn + 1))
  record "$1" state=queued "source=$2" "steering=$3" "delayed=$4" "turn=$turn" target= blockers= awaited=
}

# place SLOT NODE HELD BLOCKER...
place() {
  rank=$((rank + 1)) slot=$1 node=$2 held=$3
  shift 3
  record "$slot" "target=$node" "held=$held" "rank=$rank" "blockers=$*"
}

# admit SLOT NODE HELD BLOCKER...: place a pending pod that has no gate
admit() {
  record "$1" state=created steering=hold
  place "$@"
}

# await_gone SLOT UID: the next settle waits for a pod that was terminating in the plan
await_gone() {
  record "$1" "leaving=$2"
}

# settle NAMESPACE...: run the batch until its pods are gone and their replacements are ready
settle() {
  progress=changed
  while [ "$progress" != done ]; do
    case $progress in
      waiting)
        [ "$(date +%s)" -lt "$settle_deadline" ] ||
          fail "$current: not within $WAIT_SECONDS seconds$(cat "$work/refusal" 2>/dev/null)"
        sleep "$POLL_SECONDS"
        ;;
      *) settle_deadline=$(($(date +%s) + WAIT_SECONDS)) ;;
    esac
    # Replacements are found in the short list of unbound pods, so the long one can wait while pods are down.
    if [ "$progress" = busy ]; then advance; else advance "$@"; fi
  done
  turn=0
}

# advance NAMESPACE...
advance() {
  listed=$*
  if [ $# -gt 4 ]; then
    listed='*'
    list_pods "$POD_ROW" -A >"$work/pods" || fail 'cannot list the pods'
  elif [ $# != 0 ]; then
    for namespace; do list_pods "$POD_ROW" --namespace "$namespace" || fail 'cannot list the pods'; done >"$work/pods"
  fi
  : >"$work/unbound"
  if [ "$gating" = 1 ] || [ $# = 0 ]; then list_unbound || fail 'cannot list the pods'; fi
  evaluate "$ADVANCE_AWK" "listed=$listed" "now=$(date +%s)" "gate=$GATE" "exact=$EXACT" "parallel=$PARALLEL" \
    "patience=$((WAIT_SECONDS / 10 + 30))" >"$work/actions" || fail 'awk failed'
  previous=''
  while IFS='|' read -r action subject key uid about node <&4; do
    [ "$action" = "$previous" ] || join_jobs || exit 1
    previous=$action
    [ -z "$about" ] || doing "$about"
    case $action in
      say) doing "$subject" ;;
      fail) fail "$subject" ;;
      devices) in_background check_devices "$subject" "${key%/*}" "$uid" ;;
      nominate) in_background patch_pod "$key" "$uid" '"status":{"nominatedNodeName":"'$node'"}' --subresource status ;;
      open) step "uncordon $subject (remove the taint $HOLD)" unhold "$subject" || fail "$current: $detail" ;;
      release) in_background patch_pod "$key" "$uid" "$UNGATE" ;;
      ungate) delete_policy || fail "cannot delete the policy: $answer" ;;
      evict) in_background try_eviction "$subject" "$key" "$uid" ;;
      status) progress=$subject ;;
    esac
  done 4<"$work/actions"
}

# try_eviction SLOT NAMESPACE/NAME UID
try_eviction() {
  if request_eviction "$2" "$3" ''; then
    record "$1" state=evicted "leaving=$3" "since=$(date +%s)"
    rm -f "$work/refusal"
  else
    record "$1" state=refused
    printf ': %s' "$detail" >"$work/refusal"
  fi
}

# check_devices SLOT NAMESPACE UID: a pod has left once no claim is reserved for it
check_devices() {
  users=$(kube get resourceclaims --namespace "$2" --output 'jsonpath={.items[*].status.reservedFor[*].uid}')
  case $users in *"$3"*) ;; *) record "$1" leaving= ;; esac
}

# deallocate NAMESPACE CLAIM: unless a bound pod uses it
deallocate() {
  namespace=$1 claim=resourceclaims/$2
  answer=$(kube get "$claim" --namespace "$1" --ignore-not-found \
    --output 'jsonpath={.metadata.resourceVersion} {.status.reservedFor[*].uid}')
  set -- $answer
  [ $# != 0 ] || return 0
  body='{"metadata":{"resourceVersion":"'$1'"},"status":{"allocation":null,"reservedFor":null,"devices":null}}'
  shift
  list_pods "$POD_ROW" --namespace "$namespace" >"$work/users"
  for user; do
    if grep -q "^$user|[^|]*|[^|]*|[^|]" "$work/users"; then fail "$current: it is in use"; fi
  done
  kube patch "$claim" --namespace "$namespace" --subresource status --type merge --patch "$body" >/dev/null ||
    [ "$(kube get "$claim" --namespace "$namespace" --output 'jsonpath=[{.status.allocation}]')" = '[]' ] ||
    fail "$current: refused"
}

# The policy stays in effect for a moment after its removal, and no pod may stay gated during a long wait.
release_late_pods() {
  if [ "$gating" = 1 ] && [ "$policy_exists" = 0 ]; then
    await_policy_removal || fail "$current: the policy is still in effect"
    advance
  fi
}

# is_empty NODE...: evicts a pod that has arrived since the plan was made, if its workload is one that moves
is_empty() {
  if [ $# = 1 ]; then set -- "$1" --field-selector "spec.nodeName=$1"; else set -- "$*"; fi
  names=$1
  shift
  list_pods "$POD_ROW" -A "$@" >"$work/pods" || fail 'cannot list the pods'
  : >"$work/unbound"
  evaluate 'END {
    for (n = 1; n <= pod_count; n++) {
      u = uids[n]; node = pod[u, "NODE"]
      if (!index(" " names " ", " " node " ") || node == "" || has_ended(u) || belongs_to_node(u) || is("pod", node "|" u)) continue
      print treatment(u) "|" slots + 0 "|" node "|" key_of(u) "|" u "|" workload_of(u) "|" pod[u, "PREFIX"] "|" pod[u, "READY"]
    }
  }' "names=$names" >"$work/arrivals" || fail 'awk failed'
  arrival=$(LC_ALL=C sort -t '|' -k 1,1 "$work/arrivals" | head -n 1)
  [ -n "$arrival" ] || return 0
  IFS='|' read -r treatment slot node key uid workload prefix ready <<END
$arrival
END
  detail="node $node runs pod $key"
  [ -n "$treatment" ] || fail "the plan is stale: $detail, which the plan does not expect"
  [ "$treatment" = evict ] || return 1
  [ "$holding" = 0 ] || step 'reopen every node' unhold || fail "$current: $detail"
  record "$slot" "pod=$key" "uid=$uid" "workload=$workload" "prefix=$prefix" "unready=${ready#True}"
  evict "$slot" "$node" none 0
  place "$slot" any 0
  settle "${key%/*}"
  deadline=$(($(date +%s) + WAIT_SECONDS))
  return 1
}

# retire NODE...: wait until the nodes are empty, and make their cordons permanent
retire() {
  release_late_pods
  wait_until is_empty "$@"
  set_cordon null true "$@"
}

node_is_ready() {
  answer=$(kube get "nodes/$1" \
    --output 'jsonpath={.status.conditions[?(@.type=="Ready")].status} {.spec.taints[*].key}') || return 1
  case $answer in *node.kubernetes.io/not-ready* | *node.kubernetes.io/unreachable*) return 1 ;; esac
  [ "${answer%% *}" = True ]
}

# maintain NODE: the node stays cordoned if its maintenance fails, or if somebody else has cordoned it
maintain() {
  list_nodes
  ours=0
  if grep -qF "label|$1|$TEMPORARY|" "$work/nodes" || grep -qxF "cordoned|$1" "$work/expected"; then ours=1; fi
  retire "$1"
  $MAINTAIN "$1" || fail "MAINTAIN failed; node $1 stays cordoned"
  wait_until node_is_ready "$1"
  lock # the maintenance may have replaced the node that had it
  if [ "$ours" = 1 ]; then
    cordoning=1
    set_cordon '"true"' true "$1"
  else
    echo "$1 stays cordoned, because somebody else has cordoned it"
  fi
}

require_maintain() {
  [ -z "${MAINTAIN:-}" ] || return 0
  problem='MAINTAIN is not set; set it to the command that maintains a node, or to true to only move the pods'
  [ "$APPLY" != 1 ] || fail "$problem"
  echo "would stop: $problem"
}

# Kueue or Volcano admits the remaining pods; the step only reports that.
defer() { :; }
