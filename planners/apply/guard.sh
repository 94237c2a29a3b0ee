# The lock, staleness checks, cordons and cleanup. Everything temporary is marked in the cluster itself,
# so the cleanup needs no local state.
LOCK=kubestow/lock
TEMPORARY=kubestow/temporary-cordon
HOLD=kubestow/hold
PARALLEL=8
OWNER='.metadata.ownerReferences[?(@.controller==true)]'
REQUIRED='requiredDuringSchedulingIgnoredDuringExecution[*].topologyKey'
# records.awk names these columns.
POD_ROW='{.metadata.uid}|{.metadata.namespace}|{.metadata.name}|{.spec.nodeName}|{.status.phase}|'
POD_ROW=$POD_ROW'{.metadata.deletionTimestamp}|{'$OWNER'.kind}/{'$OWNER'.name}|{.metadata.generateName}|'
POD_ROW=$POD_ROW'{.status.conditions[?(@.type=="Ready")].status}|{.spec.schedulingGates[*].name}|'
POD_ROW=$POD_ROW'{.status.conditions[?(@.type=="PodScheduled")].reason}'
POD_NEEDS='|{.spec.containers[*].resources.requests}{.spec.overhead}'
POD_NEEDS=$POD_NEEDS'{.spec.initContainers[?(@.restartPolicy=="Always")].resources.requests}|'
POD_NEEDS=$POD_NEEDS'{.spec.initContainers[*].resources.requests}{.spec.resources.requests}|'
POD_NEEDS=$POD_NEEDS'{.spec.resourceClaims[*].name}|{.spec.containers[*].ports[*].hostPort}|'
POD_NEEDS=$POD_NEEDS'{.spec.affinity.podAntiAffinity.'$REQUIRED'}|{.spec.affinity.podAffinity.'$REQUIRED'}'
POD_NEEDS=$POD_NEEDS'{.spec.topologySpreadConstraints[?(@.whenUnsatisfiable=="DoNotSchedule")].topologyKey}'
POD_NEEDS=$POD_NEEDS'{.spec.schedulingGroup}{.spec.workloadRef}{.metadata.labels.scheduling\.x-k8s\.io/pod-group}'
POD_NEEDS=$POD_NEEDS'{.status.nominatedNodeName}'
NODE_ROWS='{{range .items}}{{$n := .metadata.name}}node|{{$n}}|{{.spec.unschedulable}}|{{.metadata.resourceVersion}}
{{range .spec.taints}}taint|{{$n}}|{{.key}}={{or .value ""}}:{{.effect}}
{{end}}{{range $k, $v := .metadata.labels}}label|{{$n}}|{{$k}}|{{$v}}
{{end}}{{range $k, $v := .status.allocatable}}offers|{{$n}}|{{$k}}|{{$v}}
{{end}}{{end}}'
locked=0 cordoning=0 holding=0 batch=0 jobs='' job_count=0 job_failed=0

# begin TITLE
begin() {
  printf '%s\n' "$1"
  work=$(mktemp -d)
  trap on_exit EXIT
  trap 'exit 129' HUP
  trap 'exit 130' INT
  trap 'exit 141' PIPE
  trap 'exit 143' TERM
  run_id=$(date +%s)-$$-${work##*[!A-Za-z0-9]}0
  printf '%s\n' "$EXPECTED" >"$work/expected"
  printf '%s\n' "$SLOTS" >"$work/journal"
  : >"$work/unbound"
  context=$(kube config view --minify --output 'jsonpath={.current-context}' 2>/dev/null) || context=''
  [ -z "$context" ] || printf 'context %s\n' "$context"
  list_nodes || fail 'cannot list the nodes'
  connected=1
  if [ "${CLEANUP:-0}" = 1 ]; then
    find_policy_version
    gating=1 cordoning=1 holding=1 locked=1 run_id=''
    clean_up || fail 'the cleanup failed'
    echo 'no gate, policy, temporary cordon or lock is left'
    exit 0
  fi
  if grep -qF -e "|$LOCK|" -e "|$TEMPORARY|" -e "|$HOLD=" "$work/nodes"; then refuse_leftovers; fi
}

# step DESCRIPTION FUNCTION ARGUMENT...
step() {
  doing "$1" || return 0
  shift
  "$@"
}

finish() {
  step 'remove gates, policy, temporary cordons and the lock' clean_up || fail "$current: failed"
  if [ "$APPLY" = 1 ]; then echo 'the plan is applied'; else echo 'nothing was changed; APPLY=1 does it'; fi
}

on_exit() {
  status=$?
  trap '' HUP INT PIPE TERM
  set +e
  join_jobs
  if [ "$status" != 0 ]; then
    [ -z "$completed" ] || printf 'plan: completed:\n%s' "$completed"
    [ -z "$current" ] || printf 'plan: stopped at: %s\n' "$current"
    if ! clean_up; then
      echo 'plan: the cleanup is incomplete; run this script again with CLEANUP=1'
    elif [ -n "$current" ]; then
      echo 'plan: no gate, policy, temporary cordon or lock is left; make a new plan'
    elif [ "${CLEANUP:-0}" != 1 ]; then
      echo 'plan: nothing was changed'
    fi
  fi >&2
  rm -rf "$work"
  exit "$status"
}

# Nodes are reopened first, so that the released pods can return to them instead of preempting others.
clean_up() {
  [ "$locked" = 1 ] || return 0
  list_nodes || return 1
  incomplete=0
  if [ "$cordoning" = 1 ]; then uncordon && cordoning=0 || incomplete=1; fi
  if [ "$holding" = 1 ]; then unhold && holding=0 || incomplete=1; fi
  if [ "$gating" = 1 ]; then
    remove_policy || incomplete=1
    lift_gates || incomplete=1
    gating=$incomplete
  fi
  [ "$incomplete" = 0 ] && unlock
}

# in_background COMMAND...: at most $PARALLEL commands run at a time; join_jobs is false if one has failed
in_background() {
  [ "$job_count" -lt "$PARALLEL" ] || await_jobs
  "$@" </dev/null &
  jobs="$jobs $!" job_count=$((job_count + 1))
}

await_jobs() {
  for job in $jobs; do wait "$job" || job_failed=1; done
  jobs='' job_count=0
}

join_jobs() {
  await_jobs
  set -- "$job_failed"
  job_failed=0
  return "$1"
}

# list_pods COLUMNS FLAG...
list_pods() {
  rows='{range .items[*]}'$1'{"\n"}{end}'
  shift
  kube get pods "$@" --output "jsonpath=$rows"
}

list_nodes() {
  kube get nodes --output "go-template=$NODE_ROWS" >"$work/nodes"
}

# evaluate PROGRAM NAME=VALUE...: run an awk program on the plan and the latest lists
evaluate() {
  program=$1
  shift
  (cd "$work" && awk -F'|' "$RECORDS_AWK
$program" "$@" expected journal nodes pods unbound)
}

# check_permission VERB RESOURCE FLAG...
check_permission() {
  kube auth can-i "$@" >/dev/null 2>&1 || fail "missing RBAC permission: $*"
}

# request_eviction NAMESPACE/NAME UID QUERY: false while a budget refuses
request_eviction() {
  body='{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"'${1#*/}'"},'
  body=$body'"deleteOptions":{"preconditions":{"uid":"'$2'"}}}'
  detail=$(send "$body" create --raw "/api/v1/namespaces/${1%/*}/pods/${1#*/}/eviction$3" -f - 2>&1) ||
    is_gone "$detail" || case $detail in
      *'(TooManyRequests)'* | *'(Conflict)'*) return 1 ;;
      *) fail "cannot evict pod $1: $detail" ;;
    esac
}

# check_eviction NAMESPACE/NAME UID
check_eviction() {
  poll $((WAIT_SECONDS < 10 ? WAIT_SECONDS : 10)) request_eviction "$1" "$2" '?dryRun=All' ||
    fail "the plan is stale: cannot evict pod $1: $detail"
}

refuse_leftovers() {
  fail 'another plan is being applied, or was killed; if it was killed, run this script with CLEANUP=1'
}

# The lock is a label on the first node, which needs no further permission. Its resourceVersion decides a race.
try_lock() {
  list_nodes || fail 'cannot list the nodes'
  holder=$(awk -F'|' -v lock="$LOCK" '$1 == "label" && $3 == lock { print $4 }' "$work/nodes")
  [ "$holder" != "$run_id" ] || return 0
  [ -z "$holder" ] || { locked=$1 && refuse_leftovers; }
  IFS='|' read -r _ first _ revision <"$work/nodes"
  locked=1
  detail=$(kube patch nodes "$first" --type merge \
    --patch '{"metadata":{"resourceVersion":"'$revision'","labels":{"'$LOCK'":"'$run_id'"}}}' 2>&1)
}

lock() {
  [ "$APPLY" != 1 ] || poll 60 try_lock "$locked" || fail "cannot take the lock: $detail"
}

unlock() {
  set -- $(kube get nodes --selector "$LOCK${run_id:+=$run_id}" --output name || echo failed)
  [ "${1:-}" != failed ] || return 1
  [ $# = 0 ] || kube patch "$@" --type merge --patch '{"metadata":{"labels":{"'$LOCK'":null}}}' >/dev/null || return 1
  locked=0
}

# check_cluster NODE...
check_cluster() {
  echo 'check that the nodes are as planned, and that the steps fit'
  compare_cluster first "$@"
  cp "$work/pods" "$work/initial"
}

# check_nodes BATCH NODE...
check_nodes() {
  batch=$1
  shift
  list_nodes
  compare_cluster again "$@"
}

# compare_cluster first|again NODE...: fail if the nodes have changed, or the steps from $batch on do not fit
compare_cluster() {
  mode=$1
  shift
  list_pods "$POD_ROW$POD_NEEDS" -A >"$work/pods"
  : >"$work/unbound"
  problem=$(evaluate "$STALE_AWK" "mode=$mode" "names=$*" "batch=$batch" "lenient=${ALLOW_NEW_PODS:-0}")
  [ -z "$problem" ] || fail "the plan is stale: $problem"
}

# set_cordon LABEL UNSCHEDULABLE NODE...: one patch sets both, so no temporary cordon is ever unmarked
set_cordon() {
  body='{"metadata":{"labels":{"'$TEMPORARY'":'$1'}},"spec":{"unschedulable":'$2'}}'
  shift 2
  [ $# = 0 ] || kube patch nodes "$@" --type merge --patch "$body" >/dev/null
}

# taints_follow NODE...: a controller adds and removes the taint of a cordon a moment later
taints_follow() {
  list_nodes && awk -F'|' -v names=" $* " '
    !index(names, " " $2 " ") { next }
    $1 == "node" && $3 == "true" { state[$2]++ }
    $1 == "taint" && $3 ~ /^node.kubernetes.io\/unschedulable=/ { state[$2]-- }
    END { for (node in state) if (state[node]) exit 1 }' "$work/nodes"
}

# cordon NODE...: a cordon that somebody else has set is not marked, and stays
cordon() {
  list_nodes
  cordoning=1
  set_cordon '"true"' true $(awk -F'|' -v names=" $* " '
    $1 == "node" && $3 != "true" && index(names, " " $2 " ") { print $2 }' "$work/nodes")
  wait_until taints_follow "$@"
}

# uncordon [NODE]: remove temporary cordons, by default all
uncordon() {
  marked=$(kube get nodes --selector "$TEMPORARY" ${1:+--field-selector "metadata.name=$1"} \
    --output 'jsonpath={.items[*].metadata.name}') || return 1
  [ -z "$marked" ] || { set_cordon null null $marked && poll 60 taints_follow $marked; }
}

# hold [NODE...], unhold [NODE...]: close or reopen nodes, by default all. They use a taint, because
# `kubectl cordon` leaves no trace on a node that is already cordoned.
hold() {
  holding=1
  wait_until set_hold add "$@"
}

unhold() {
  poll 60 set_hold remove "$@"
}

# set_hold add|remove NODE...: one JSON patch for the nodes with equal taint positions; false if they changed
set_hold() {
  list_nodes || return 1
  change=$1
  shift
  awk -F'|' -v change="$change" -v names=" $* " -v key="$HOLD" '
    function op(verb, path, value) {
      return "{\"op\":\"" verb "\",\"path\":\"/spec/taints" path "\"" (value == "" ? "" : ",\"value\":" value) "}"
    }
    names != "  " && !index(names, " " $2 " ") { next }
    $1 == "node" { taints[$2] = 0 }
    $1 == "taint" { if (index($3, key "=") == 1) position[$2] = taints[$2]; taints[$2]++ }
    END {
      taint = "{\"key\":\"" key "\",\"effect\":\"NoSchedule\"}"
      for (node in taints) {
        if ((node in position) == (change == "add")) continue
        if (change == "remove")
          patch = op("test", "/" position[node] "/key", "\"" key "\"") "," op("remove", "/" position[node])
        else if (taints[node]) patch = op("add", "/-", taint)
        else patch = op("test", "", "null") "," op("add", "", "[" taint "]")
        nodes[patch] = nodes[patch] " " node
        if (++count[patch] % 5 == 0) { print "[" patch "]" nodes[patch]; delete nodes[patch] }
      }
      for (patch in nodes) print "[" patch "]" nodes[patch]
    }' "$work/nodes" >"$work/patches"
  while read -r patch some; do
    in_background kube patch nodes $some --type json --patch "$patch"
  done <"$work/patches" >/dev/null 2>"$work/errors"
  join_jobs || { detail=$(cat "$work/errors") && return 1; }
}
