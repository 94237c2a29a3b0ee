# Staleness checks, temporary cordons and cleanup. Everything temporary is marked in the cluster itself,
# so the cleanup needs no local state.
GATE=kubestow/steering
POLICY=kubestow-steering
TEMPORARY=kubestow/temporary-cordon
ADMISSION=/apis/admissionregistration.k8s.io
UNGATE='"spec":{"schedulingGates":[{"$patch":"delete","name":"'$GATE'"}]}'
OWNER='.metadata.ownerReferences[?(@.controller==true)]'
POD_ROWS='{range .items[*]}{.metadata.uid}|{.metadata.namespace}|{.metadata.name}|{.spec.nodeName}|'
POD_ROWS=$POD_ROWS'{.status.phase}|{.metadata.deletionTimestamp}|{'$OWNER'.kind}/{'$OWNER'.name}|'
POD_ROWS=$POD_ROWS'{.metadata.generateName}|{.status.conditions[?(@.type=="Ready")].status}|'
POD_ROWS=$POD_ROWS'{.spec.schedulingGates[*].name}|{.status.conditions[?(@.type=="PodScheduled")].reason}{"\n"}{end}'
NODE_ROWS='{{range .items}}{{$n := .metadata.name}}node|{{$n}}|{{.spec.unschedulable}}
{{range .spec.taints}}taint|{{$n}}|{{.key}}={{or .value ""}}:{{.effect}}
{{end}}{{range $k, $v := .metadata.labels}}label|{{$n}}|{{$k}}|{{$v}}
{{end}}{{range $k, $v := .status.allocatable}}offers|{{$n}}|{{$k}}|{{$v}}
{{end}}{{end}}'
PROBE='' version='' gating=0 cordoning=0

# begin TITLE
begin() {
  printf '%s\n' "$1"
  work=$(mktemp -d)
  trap on_exit EXIT
  trap 'exit 129' HUP
  trap 'exit 130' INT
  trap 'exit 141' PIPE
  trap 'exit 143' TERM
  printf '%s\n' "$EXPECTED" >"$work/expected"
  if [ "${CLEANUP:-0}" = 1 ]; then
    find_policy_version
    gating=1 cordoning=1
    clean_up || fail 'the cleanup failed'
    echo 'no gate, policy or temporary cordon is left'
    exit 0
  fi
}

# step DESCRIPTION FUNCTION ARGUMENT...
step() {
  doing "$1" || return 0
  shift
  "$@"
}

finish() {
  step 'remove gates, policy and temporary cordons' clean_up || fail "$current: failed"
  if [ "$APPLY" = 1 ]; then echo 'the plan is applied'; else echo 'nothing was changed; APPLY=1 does it'; fi
}

on_exit() {
  status=$?
  trap '' HUP INT PIPE TERM
  set +e
  if [ "$status" != 0 ]; then
    [ -z "$completed" ] || printf 'plan: completed:\n%s' "$completed"
    [ -z "$current" ] || printf 'plan: stopped at: %s\n' "$current"
    if ! clean_up; then
      echo 'plan: the cleanup is incomplete; run this script again with CLEANUP=1'
    elif [ -n "$current" ]; then
      echo 'plan: no gate, policy or temporary cordon is left; make a new plan'
    elif [ "${CLEANUP:-0}" != 1 ]; then
      echo 'plan: nothing was changed'
    fi
  fi >&2
  rm -rf "$work"
  exit "$status"
}

# Nodes are uncordoned first, so that the released pods can return to them instead of preempting others.
clean_up() {
  incomplete=0
  if [ "$cordoning" = 1 ]; then
    uncordon && cordoning=0 || incomplete=1
  fi
  if [ "$gating" = 1 ]; then
    remove_policy || incomplete=1
    lift_gates || incomplete=1
    gating=$incomplete
  fi
  return "$incomplete"
}

list_pods() {
  $KUBECTL get pods "$@" --output "jsonpath=$POD_ROWS"
}

list_nodes() {
  $KUBECTL get nodes --output "go-template=$NODE_ROWS" >"$work/nodes"
}

# check_permission VERB RESOURCE FLAG...
check_permission() {
  $KUBECTL auth can-i "$@" >/dev/null 2>&1 || fail "missing RBAC permission: $*"
}

refuse_leftovers() {
  fail 'another plan is being applied, or was killed; if it was killed, run this script with CLEANUP=1'
}

# check_cluster NODE...
check_cluster() {
  echo 'check that the nodes are as planned'
  list_nodes
  if grep -qF "|$TEMPORARY|" "$work/nodes"; then refuse_leftovers; fi
  compare_nodes first "$@"
}

check_nodes() {
  list_nodes
  compare_nodes again "$@"
}

# compare_nodes first|again|empty NODE...: fail unless the nodes match $EXPECTED
compare_nodes() {
  mode=$1
  shift
  if [ $# = 1 ]; then list_pods -A --field-selector "spec.nodeName=$1"; else list_pods -A; fi >"$work/pods"
  printf '%s\n' "$@" >"$work/names"
  problem=$(cd "$work" && awk -F'|' -v mode="$mode" -v ours="$TEMPORARY" -v lenient="${ALLOW_NEW_PODS:-0}" '
    function report(node, text) { if (!reported++) print "node " node " " text }
    function amount(text,  unit) {
      if (!match(text, /[a-zA-Z]+$/)) return text + 0
      unit = substr(text, RSTART); text = substr(text, 1, RSTART - 1)
      if (unit == "m") return text / 1000
      return text * (unit ~ /i/ ? 1024 : 1000) ^ index("KMGTPE", toupper(substr(unit, 1, 1)))
    }
    function is(flag, node) { return (flag "|" node) in expected }
    FILENAME == "names" { if ($0 != "") asked[$0]; next }
    FILENAME == "expected" { if ($2 in asked) expected[$0]; next }
    FILENAME == "nodes" && ($2 in asked) {
      if ($1 == "node") cordoned[$2] = $3 == "true"
      else live[$1, $2, $3] = $4
      if ($1 == "taint" && mode != "empty" && is("target", $2) && !($0 in expected) &&
          $3 !~ /^node.kubernetes.io\/unschedulable=|:PreferNoSchedule$/) report($2, "has the new taint " $3)
    }
    FILENAME == "pods" && ($4 in asked) && $5 !~ /Succeeded|Failed/ && !is("pod", $4 "|" $1) {
      if ($7 ~ /^(DaemonSet|Node)\// && (mode != "first" || is("new", $4) || !is("target", $4))) next
      if (lenient == 1 && mode != "empty" && is("target", $4)) next
      report($4, "runs pod " $2 "/" $3 ", which the plan does not expect")
    }
    END {
      for (node in asked) {
        if (!(node in cordoned))
          report(node, "does not exist" (is("new", node) ? " (add it, and name it with apply-plan --node)" : ""))
        else if (mode == "first" && cordoned[node] && is("target", node) && !is("cordoned", node) ||
                 mode == "again" && cordoned[node] && !is("cordoned", node) && !(("label", node, ours) in live))
          report(node, "is cordoned")
      }
      if (mode != "empty") for (fact in expected) {
        split(fact, part, "|"); key = part[1] SUBSEP part[2] SUBSEP part[3]
        if (part[1] == "label" && (!(key in live) || live[key] "" != part[4] ""))
          report(part[2], "lacks the label " part[3] "=" part[4])
        # Allocatable memory varies by a few pages between boots.
        if (part[1] == "offers" && amount(live[key]) < part[4] * 0.9999)
          report(part[2], "has less allocatable " part[3])
      }
    }' names expected nodes pods)
  [ -z "$problem" ] || fail "the plan is stale: $problem"
}

# set_cordon LABEL UNSCHEDULABLE NODE...: one patch sets both, so no temporary cordon is ever unmarked
set_cordon() {
  body='{"metadata":{"labels":{"'$TEMPORARY'":'$1'}},"spec":{"unschedulable":'$2'}}'
  shift 2
  [ $# = 0 ] || $KUBECTL patch nodes "$@" --type merge --patch "$body" >/dev/null
}

# A controller adds and removes the taint of a cordon a moment later.
taints_follow() {
  list_nodes && awk -F'|' '
    $1 == "node" && $3 == "true" { state[$2]++ }
    $1 == "taint" && $3 ~ /^node.kubernetes.io\/unschedulable=/ { state[$2]-- }
    END { for (node in state) if (state[node]) exit 1 }' "$work/nodes"
}

# cordon [NODE...]: every node by default. A cordon that somebody else has set is not marked, and stays.
cordon() {
  list_nodes
  cordoning=1
  set -- $(awk -F'|' -v only="$*" '
    $1 == "node" && $3 != "true" && (only == "" || index(" " only " ", " " $2 " ")) { print $2 }' "$work/nodes")
  set_cordon '"true"' true "$@"
  wait_until taints_follow
}

# uncordon [NODE]: remove temporary cordons, by default all
uncordon() {
  marked=$($KUBECTL get nodes --selector "$TEMPORARY" ${1:+--field-selector "metadata.name=$1"} \
    --output 'jsonpath={.items[*].metadata.name}') || return 1
  [ -z "$marked" ] || { set_cordon null null $marked && poll 60 taints_follow; }
}

find_policy_version() {
  for version in v1 v1beta1 v1alpha1; do
    if answer=$($KUBECTL get --raw "$ADMISSION/$version" 2>&1); then
      case $answer in *'"mutatingadmissionpolicies"'*) return 0 ;; esac
    else
      case $answer in *'(NotFound)'*) ;; *) fail "$answer" ;; esac
    fi
  done
  version=''
}

policy_is_active() {
  [ -n "$PROBE" ] || return 1
  answer=$(printf '%s' "$PROBE" |
    $KUBECTL create --raw "/api/v1/namespaces/$PROBE_NAMESPACE/pods?dryRun=All" -f - 2>&1) || detail=$answer
  case $answer in *'until all schedulingGates'*) ;; *) return 1 ;; esac
}

policy_is_inactive() {
  ! policy_is_active
}

remove_policy() {
  [ -n "$version" ] || return 0
  for resource in mutatingadmissionpolicybindings mutatingadmissionpolicies; do
    answer=$($KUBECTL delete --raw "$ADMISSION/$version/$resource/$POLICY" 2>&1) || case $answer in
      *'(NotFound)'*) ;;
      *'(Forbidden)'*) [ -z "$PROBE" ] || return 1 ;; # a script without gates needs no such permission
      *) return 1 ;;
    esac
  done
  sleep 1 # each API server reloads its policies once a second
  poll 60 policy_is_inactive
}

lift_gates() {
  list_pods -A --field-selector spec.nodeName= >"$work/pods" || return 1
  stuck=0
  for gated in $(awk -F'|' -v gate="$GATE" 'index($10, gate) { print $2 "/" $3 }' "$work/pods"); do
    $KUBECTL patch "pods/${gated#*/}" --namespace "${gated%/*}" --patch "{$UNGATE}" >/dev/null || stuck=1
  done
  return "$stuck"
}
