# Reads the plan and the latest lists. The journal has lines SLOT|FIELD=VALUE|...; later lines win.
# Every other awk program starts with this one. In all of them, `s` is a slot (the number under which a pod
# and its replacements are tracked), `u` is the UID of a pod, and parameters after two spaces are local.
#   slot[s, FIELD]         the journal; `slots` is the number of slots
#   pod[u, COLUMN]         the listed pods, which are uids[1] to uids[pod_count]
#   facts, steps           what the plan expects of the cluster, and its steps
#   alternatives[WORKLOAD] for a workload that is not steered, other nodes that may take its pods
#   cordoned, taints, live the nodes now; live["label", NODE, KEY] and live["offers", NODE, RESOURCE]
# PREFIX is the generateName. PEAKS has the requests of init containers and of the pod as a whole, which count
# by their maximum. COUPLINGS is empty unless the pod has affinity, hard spread, a group or a nomination.
BEGIN {
  split("UID NAMESPACE NAME NODE PHASE DELETED OWNER PREFIX READY GATES REASON " \
        "REQUESTS PEAKS CLAIMS PORTS ANTI_AFFINITY COUPLINGS", COLUMNS, " ")
}
FILENAME == "expected" {
  if ($1 == "step") steps[++step_count] = $0
  else if ($1 == "unsteered") alternatives[$2] = $3
  else facts[$0]
}
FILENAME == "journal" && NF > 1 {
  if ($1 >= slots) slots = $1 + 1
  for (i = 2; i <= NF; i++) slot[$1, substr($i, 1, index($i, "=") - 1)] = substr($i, index($i, "=") + 1)
}
FILENAME == "nodes" {
  if ($1 == "node") cordoned[$2] = $3 == "true"
  else if ($1 == "taint") taints[$0]
  else live[$1, $2, $3] = $4
}
(FILENAME == "pods" || FILENAME == "unbound") && NF > 1 {
  if (!(($1, "UID") in pod)) uids[++pod_count] = $1
  for (i = 1; i <= NF; i++) pod[$1, COLUMNS[i]] = $i
  if (FILENAME == "unbound") unbound[$1]
}
# Changes a field of a slot, both for this run and in the journal.
function set(s, field, value) { slot[s, field] = value; print s "|" field "=" value >>"journal"; changed = 1 }
# Whether the plan has the fact FLAG|NODE. Some flags take a workload, or NODE|UID, instead of a node.
function is(flag, node) { return (flag "|" node) in facts }
function key_of(u) { return pod[u, "NAMESPACE"] "/" pod[u, "NAME"] }
function workload_of(u) { return pod[u, "NAMESPACE"] "/" pod[u, "OWNER"] }
function has_ended(u) { return !((u, "UID") in pod) || pod[u, "PHASE"] ~ /Succeeded|Failed/ }
function is_job(workload) { return workload ~ /\/Job\// }
function belongs_to_node(u) { return pod[u, "OWNER"] ~ /^(DaemonSet|Node)\// || is("stopped", workload_of(u)) }
# What happens to a pod that has arrived on a drained node: "wait", "evict", or "" if it blocks the drain.
function treatment(u) {
  if (pod[u, "DELETED"] != "" || is_job(workload_of(u))) return "wait"
  return is("moved", workload_of(u)) ? "evict" : ""
}
