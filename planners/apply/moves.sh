# Moving pods. $work/slot.N holds the row of the pod that is in slot N now: the original, then its
# replacement. $work/in.NAMESPACE is the latest list of pods, and $work/known has the pods that are taken.

# load SLOT: set the pod's variables from the latest list; $present is 0 if it is gone
load() {
  IFS='|' read -r uid namespace name node phase deleted owner prefix ready gates reason <"$work/slot.$1"
  present=0
  if grep "^$uid|" "$work/in.$namespace" >"$work/row"; then
    present=1
    IFS='|' read -r uid namespace name node phase deleted owner prefix ready gates reason <"$work/row"
  fi
}

refresh() {
  list_pods --namespace "$namespace" >"$work/list" && mv "$work/list" "$work/in.$namespace"
}

refreshed() {
  refresh && load "$2" && "$@"
}

# await_pod TEST SLOT: the API server is asked only if the latest list does not pass the test already
await_pod() {
  load "$2"
  "$@" || wait_until refreshed "$@"
}

# check_pod SLOT NAMESPACE NAME UID ROLE NODE
check_pod() {
  printf 'check pod %s\n' "$2/$3"
  namespace=$2
  if [ ! -f "$work/in.$2" ]; then
    refresh
    cat "$work/in.$2" >>"$work/known"
  fi
  grep "^$4|" "$work/in.$2" >"$work/slot.$1" || printf '%s\n' "$4|$2|$3" >"$work/slot.$1"
  load "$1"
  [ "$5" != terminating ] || return 0
  if is_gone || [ -n "$deleted" ]; then fail "the plan is stale: pod $2/$3 has ended or was replaced"; fi
  [ "${node:-$6}" = "$6" ] || fail "the plan is stale: pod $2/$3 runs on $node"
  if [ "$5" = pending ] && [ -n "$node" ]; then : >"$work/arrived.$1"; fi
  if [ "$5" = moving ] && [ "$ready" != True ]; then : >"$work/unready.$1"; fi
}

# request_eviction QUERY: false if a retry may succeed
request_eviction() {
  body='{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"'$name'"},'
  body=$body'"deleteOptions":{"preconditions":{"uid":"'$uid'"}}}'
  detail=$(printf '%s' "$body" |
    $KUBECTL create --raw "/api/v1/namespaces/$namespace/pods/$name/eviction$1" -f - 2>&1) || case $detail in
    *'(TooManyRequests)'* | *'(ServiceUnavailable)'* | *'Timeout)'*) return 1 ;;
    *) fail "cannot evict pod $namespace/$name: $detail" ;;
  esac
}

check_eviction() {
  load "$1"
  poll $((WAIT_SECONDS < 10 ? WAIT_SECONDS : 10)) request_eviction '?dryRun=All' ||
    fail "the plan is stale: cannot evict pod $namespace/$name: $detail"
}

# check_policy CORDONS_SUFFICE
check_policy() {
  find_policy_version
  if [ -z "$version" ]; then
    problem='the server has no MutatingAdmissionPolicy, which steering by gates needs'
    [ "$1" = 1 ] || fail "$problem; enable it, because cordons cannot steer these moves"
    fail "$problem; use apply-plan --steering cordons, which moves one pod at a time and cordons every node, \
so that no other pod is scheduled meanwhile"
  fi
  for resource in mutatingadmissionpolicies mutatingadmissionpolicybindings; do
    check_permission delete "$resource.admissionregistration.k8s.io/$POLICY"
  done
  check_permission create pods "--namespace=$PROBE_NAMESPACE"
  create_policy '?dryRun=All'
}

# create_admission RESOURCE KIND SPEC
create_admission() {
  answer=$(printf '{"apiVersion":"%s","kind":"%s","metadata":{"name":"%s"},"spec":%s}' \
    "${ADMISSION#/apis/}/$version" "$2" "$POLICY" "$3" |
    $KUBECTL create --raw "$ADMISSION/$version/$1" -f - 2>&1) || case $answer in
    *'(AlreadyExists)'*) gating=0 current='' && refuse_leftovers ;;
    *) fail "cannot create the $2: $answer" ;;
  esac
}

create_policy() {
  create_admission "mutatingadmissionpolicies$1" MutatingAdmissionPolicy "$POLICY_SPEC"
  create_admission "mutatingadmissionpolicybindings$1" MutatingAdmissionPolicyBinding '{"policyName":"'$POLICY'"}'
}

install_policy() {
  gating=1
  create_policy ''
  sleep 1 # each API server reloads its policies once a second
  wait_until policy_is_active
}

evict() {
  load "$1"
  wait_until request_eviction ''
}

recreate() {
  [ -f "$work/arrived.$1" ] || evict "$1"
}

is_gone() {
  [ "$present" = 0 ] || [ "$phase" = Succeeded ] || [ "$phase" = Failed ]
}

await_gone() {
  await_pod is_gone "$1"
}

holds_no_devices() {
  users=$($KUBECTL get resourceclaims --namespace "$namespace" \
    --output 'jsonpath={.items[*].status.reservedFor[*].uid}') || return 1
  case $users in *"$uid"*) return 1 ;; esac
}

await_devices() {
  load "$1"
  wait_until holds_no_devices
}

# deallocate NAMESPACE CLAIM: unless a bound pod uses it
deallocate() {
  namespace=$1 claim=resourceclaims/$2
  answer=$($KUBECTL get "$claim" --namespace "$1" --ignore-not-found \
    --output 'jsonpath={.metadata.resourceVersion} {.status.reservedFor[*].uid}')
  set -- $answer
  [ $# != 0 ] || return 0
  body='{"metadata":{"resourceVersion":"'$1'"},"status":{"allocation":null,"reservedFor":null,"devices":null}}'
  shift
  refresh
  for user; do
    if grep -q "^$user|[^|]*|[^|]*|[^|]" "$work/in.$namespace"; then fail "$current: it is in use"; fi
  done
  $KUBECTL patch "$claim" --namespace "$namespace" --subresource status --type merge --patch "$body" >/dev/null
}

# A replacement has the same controller and name or, except in a StatefulSet, the same generateName, which
# includes the index of a Job's pod.
find_replacement() {
  row=$(awk -F'|' -v owner="$owner" -v name="$name" -v prefix="$prefix" -v gate="${PROBE:+$GATE}" '
    NR == FNR { known[$1]; next }
    ($1 in known) || $7 != owner || $6 != "" || gate != "" && !index($10, gate) { next }
    $3 == name { found = $0; exit }
    found == "" && owner !~ /^StatefulSet\// && (prefix == "" || $8 == prefix) { found = $0 }
    END { print found }' "$work/known" "$work/in.$namespace")
  [ -n "$row" ]
}

await_replacement() {
  [ ! -f "$work/arrived.$1" ] || return 0
  await_pod find_replacement "$1"
  printf '%s\n' "$row" >"$work/slot.$1"
  printf '%s\n' "$row" >>"$work/known"
}

# patch_pod FIELDS FLAG...
patch_pod() {
  body='{"metadata":{"uid":"'$uid'"},'$1'}'
  shift
  $KUBECTL patch "pods/$name" --namespace "$namespace" --patch "$body" "$@" >/dev/null
}

# nominate SLOT NODE: a pod without a gate may be bound already; await_landing checks its node
nominate() {
  load "$1"
  printf '%s\n' "pod|$2|$uid" >>"$work/expected"
  is_bound || patch_pod '"status":{"nominatedNodeName":"'"$2"'"}' --subresource status || refreshed is_bound "$1"
}

release() {
  load "$1"
  is_bound || patch_pod "$UNGATE"
}

is_bound() {
  if [ "$present" = 0 ] || [ -n "$deleted" ] || [ "$phase" = Failed ]; then
    fail "$current: pod $namespace/$name failed or was deleted"
  fi
  detail="see kubectl describe pod $name --namespace $namespace"
  [ -n "$node" ]
}

# A released pod that stays unschedulable is down, so it is not given the whole timeout.
has_landed() {
  if is_bound; then return 0; fi
  if [ "$reason" = Unschedulable ] && [ "$(date +%s)" -gt "$patience" ] && grep -qF "$GATE" "$work/slot.$1"; then
    fail "$current: the pod is unschedulable; $detail"
  fi
  return 1
}

# await_landing SLOT NODE
await_landing() {
  patience=$(($(date +%s) + WAIT_SECONDS / 10 + 30))
  await_pod has_landed "$1"
  [ "$node" = "$2" ] || fail "$current: pod $namespace/$name landed on $node"
}

is_ready() {
  is_bound && { [ "$ready" = True ] || [ "$phase" = Succeeded ]; }
}

# The replacement of a pod that was not ready is not expected to become ready.
await_ready() {
  [ -f "$work/unready.$1" ] || await_pod is_ready "$1"
}

# retire NODE...: verify that the nodes are empty, and make their cordons permanent
retire() {
  compare_nodes empty "$@"
  set_cordon null true "$@"
}

node_is_ready() {
  answer=$($KUBECTL get "nodes/$1" \
    --output 'jsonpath={.status.conditions[?(@.type=="Ready")].status} {.spec.taints[*].key}') || return 1
  case $answer in *node.kubernetes.io/not-ready* | *node.kubernetes.io/unreachable*) return 1 ;; esac
  [ "${answer%% *}" = True ]
}

# maintain NODE: the node stays cordoned if its maintenance fails or is interrupted
maintain() {
  retire "$1"
  [ -z "${MAINTAIN:-}" ] || $MAINTAIN "$1" || fail "MAINTAIN failed; node $1 stays cordoned"
  wait_until node_is_ready "$1"
  cordoning=1
  set_cordon '"true"' true "$1"
}

# Kueue or Volcano admits the remaining pods; the step only reports that.
defer() { :; }
