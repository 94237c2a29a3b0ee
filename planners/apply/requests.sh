# The requests of a solve plan.
refused=0
# budgets.awk names these columns.
BUDGET_ROWS='{{range .items}}{{.metadata.name}}|{{.status.disruptionsAllowed}}|{{.status.currentHealthy}}|'
BUDGET_ROWS=$BUDGET_ROWS'{{.status.desiredHealthy}}|{{.metadata.generation}}|{{.status.observedGeneration}}|'
BUDGET_ROWS=$BUDGET_ROWS'{{range $field, $_ := .spec}}{{$field}} {{end}}{{with .spec.selector}}'
BUDGET_ROWS=$BUDGET_ROWS'{{range $key, $value := .matchLabels}}|{{$key}} In ,{{$value}},{{end}}'
BUDGET_ROWS=$BUDGET_ROWS'{{range .matchExpressions}}|{{.key}} {{.operator}} ,{{range .values}}{{.}},{{end}}{{end}}'
BUDGET_ROWS=$BUDGET_ROWS'{{end}}{{"\n"}}{{end}}'

# look NAMESPACE OBJECT JSONPATH: print fields of an object, nothing where there is no such object
look() {
  if [ -n "$1" ]; then
    kube get "$2" --namespace "$1" --ignore-not-found --output "jsonpath=$3"
  else
    kube get "$2" --ignore-not-found --output "jsonpath=$3"
  fi
}

# check WORDS NAMESPACE OBJECT JSONPATH EXPECTED
check() {
  printf '%s\n' "$1"
  found=$(look "$2" "$3" "$4") || fail "$1: kubectl failed"
  [ "$found" = "$5" ] || fail "$1: it is not so any more ($found instead of $5)"
}

# check_budgets WORDS NAMESPACE POD PLANNED: PLANNED has NAME|ALLOWED|SURPLUS for each PDB that may cover the pod
check_budgets() {
  printf '%s\n' "$1"
  labels=$(kube get "$3" --namespace "$2" --ignore-not-found \
    --output 'go-template={{range $key, $value := .metadata.labels}}{{$key}}={{$value}} {{end}}') ||
    fail "$1: kubectl failed"
  budgets=$(kube get poddisruptionbudgets.v1.policy --namespace "$2" --output "go-template=$BUDGET_ROWS") ||
    fail "$1: kubectl failed"
  problem=$(printf '%s\n' "$budgets" | awk -F'|' "$BUDGETS_AWK" "labels=$labels" "planned=$4") || fail 'awk failed'
  [ -z "$problem" ] || fail "the plan is stale: PodDisruptionBudget $2/$problem"
}

# create WORDS PATH BODY
create() {
  doing "$1" || return 0
  answer=$(send "$3" create --raw "$2" -f - 2>&1) || fail "$1: $answer"
}

# evict WORDS PATH BODY MAY_REFUSE: with MAY_REFUSE=1, the plan expects a PDB to refuse
evict() {
  refused=0
  doing "$1" || return 0
  if answer=$(send "$3" create --raw "$2" -f - 2>&1); then
    return 0
  fi
  case $4$answer in
    1*'(TooManyRequests)'*'disruption budget'*) refused=1 ;;
    *) is_gone "$answer" || fail "$1: $answer" ;;
  esac
}

# delete WORDS PATH BODY
delete() {
  doing "$1" || return 0
  answer=$(send "$3" delete --raw "$2" -f - 2>&1) || is_gone "$answer" || fail "$1: $answer"
}

# patch WORDS NAMESPACE OBJECT SUBRESOURCE TYPE BODY
patch() {
  doing "$1" || return 0
  set -- "$1" "$2" "$3" --patch "$6" --type "$5" ${4:+--subresource "$4"}
  words=$1 namespace=$2 object=$3
  shift 3
  if [ -n "$namespace" ]; then
    set -- "$@" --namespace "$namespace"
  fi
  kube patch "$object" "$@" >/dev/null || fail "$words: refused"
}

# if_refused FUNCTION WORDS ...: only where the last eviction was refused
if_refused() {
  if [ "$APPLY" != 1 ]; then
    printf 'if that is refused, '
  elif [ "$refused" != 1 ]; then
    return 0
  fi
  "$@"
}

# await WORDS NAMESPACE OBJECT JSONPATH UNTIL TEXT: until the fields are (is) or are not (not) a text
await() {
  doing "$1" || return 0
  wait_until matches "$@"
}

matches() {
  found=$(look "$2" "$3" "$4") || fail "$1: kubectl failed"
  if [ "$5" = is ]; then [ "$found" = "$6" ]; else [ "$found" != "$6" ]; fi
}

# unless_done NAMESPACE OBJECT JSONPATH EXPECTED FUNCTION WORDS ...: a request may fail if its result exists. The
# response to an earlier attempt may be lost, or kube-scheduler may be first to bind a pod that tolerates the hold.
unless_done() {
  doing "$6" || return 0
  answer=$(shift 4 && "$@" 2>&1 >/dev/null) || [ "$(look "$1" "$2" "$3")" = "$4" ] || fail "${answer#plan: }"
}

# hold_scheduler NODE...: a taint stops kube-scheduler but not Bindings. If it has found no place for any of the
# plan's pods, and no step can change that, only the nodes of the steps are closed. Otherwise all are, except
# those that the plan lists as open.
hold_scheduler() {
  [ "${CORDON:-1}" != 0 ] || return 0
  check_permission patch nodes
  lock
  needed=$(evaluate 'END {
    for (s = 0; s < slots; s++) {
      u = slot[s, "uid"]
      if (pod[u, "ANTI_AFFINITY"] != "") contested = 1
      if (slot[s, "role"] == "pending" && (pod[u, "REASON"] != "Unschedulable" || pod[u, "COUPLINGS"] != "")) contested = 1
      if (slot[s, "node"] != "") nodes[slot[s, "node"]]
    }
    for (n = split(names, list, " "); n; n--) nodes[list[n]]
    if (contested) for (node in cordoned) if (!is("open", node)) nodes[node]
    for (node in nodes) print node
  }' "names=$*" | LC_ALL=C sort | tr '\n' ' ')
  step "close ${needed}to kube-scheduler until the end" hold $needed
  step 'check the nodes again' check_nodes 0 "$@"
  step 'check the pods again' check_pods
}
