# Prints the first reason why the steps from `batch` on cannot be applied.
# `mode` is "first" for the check before any change, `names` has the nodes to check, and `lenient` is
# ALLOW_NEW_PODS. The steps are simulated on these arrays:
#   used[NODE, RESOURCE]   the requests on a target node
#   arrivals[NODE]         the UIDs of its pods that the plan does not know
#   differs[NODE]          set if the node has such a pod, or takes a pod that was planned for another node
#   location[s], size[s]   the node and the requests of the pod of a slot
#   unplaced[s]            set if that pod has yet to be bound
function report(text) { if (!reported++) print text }
# Converts a Kubernetes quantity to a number: 500m is 0.5, and 2Ki is 2048.
function amount(text,  unit) {
  if (!match(text, /[a-zA-Z]+$/)) return text + 0
  unit = substr(text, RSTART); text = substr(text, 1, RSTART - 1)
  if (unit ~ /^[mun]$/) return text / 1000 ^ index("mun", unit)
  return text * (unit ~ /i/ ? 1024 : 1000) ^ index("KMGTPE", toupper(substr(unit, 1, 1)))
}
# Adds the requests in `json` to `total`. With `as_peak`, each only raises the total to at least its amount.
function read_amounts(json, total, as_peak,  pair) {
  while (match(json, /"[^"]+":"[^"]+"/)) {
    split(substr(json, RSTART, RLENGTH), pair, "\""); json = substr(json, RSTART + RLENGTH)
    if (!as_peak) total[pair[2]] += amount(pair[4])
    else if (amount(pair[4]) > total[pair[2]]) total[pair[2]] = amount(pair[4])
  }
}
# Returns "RESOURCE=AMOUNT ...".
function requests_of(u,  total, name, text) {
  total["pods"] = 1
  read_amounts(pod[u, "REQUESTS"], total, 0); read_amounts(pod[u, "PEAKS"], total, 1)
  for (name in total) text = text sprintf(" %s=%.3f", name, total[name])
  return text
}
# Adds requests to a node, or with `sign` -1, removes them.
function charge(node, requests, sign,  items, n, pair) {
  for (n = split(requests, items, " "); n; n--) { split(items[n], pair, "="); used[node, pair[1]] += sign * pair[2] }
}
# Returns a resource of which a node has too little left for some requests, or "".
function shortage(node, requests,  items, n, pair) {
  for (n = split(requests, items, " "); n; n--) {
    split(items[n], pair, "=")
    if (pair[2] > 0 && ("offers", node, pair[1]) in live &&
        used[node, pair[1]] + pair[2] > amount(live["offers", node, pair[1]]) + 0.0005) return pair[1]
  }
  return ""
}
# Devices, host ports and anti-affinity cannot be evaluated here, so any possible conflict counts.
function conflicts(s, u,  ports, n) {
  if (slot[s, "claims"] != "" && pod[u, "CLAIMS"] != "") return 1
  if (slot[s, "workload"] == workload_of(u) && pod[u, "ANTI_AFFINITY"] != "") return 1
  for (n = split(pod[u, "PORTS"], ports, " "); n; n--) if (index(" " slot[s, "ports"] " ", " " ports[n] " ")) return 1
  return 0
}
# Returns why the pod of slot s cannot go to a node, or "".
function obstacle(s, node,  others, n, resource) {
  for (n = split(arrivals[node], others, " "); n; n--)
    if (conflicts(s, others[n])) return "runs pod " key_of(others[n]) ", which may conflict with " slot[s, "pod"]
  if ((resource = shortage(node, slot[s, "requests"])) == "") return ""
  return (split(arrivals[node], others, " ") ? "runs pod " key_of(others[1]) ", and " : "") \
    "has too little " resource " left for " slot[s, "pod"]
}
# Checks that the pods of the slots still exist where the plan expects them, and records their details.
function identify_pods(  s, u, workloads, lost, present) {
  for (u = 1; u <= pod_count; u++) if (!has_ended(uids[u]) && pod[uids[u], "DELETED"] == "") workloads[workload_of(uids[u])]
  for (s = 0; s < slots; s++) {
    u = slot[s, "uid"]
    if (slot[s, "role"] == "leaving") { set(s, "node", pod[u, "NODE"]); continue }
    if (slot[s, "workload"] == "") set(s, "workload", workload_of(u))
    if (has_ended(u) || pod[u, "DELETED"] != "") {
      if (is_job(slot[s, "workload"])) continue
      lost = "pod " slot[s, "pod"] " has ended or was replaced"
      if (slot[s, "role"] != "moving" || !(slot[s, "workload"] in workloads)) report(lost)
      continue
    }
    if (pod[u, "NODE"] != "" && pod[u, "NODE"] != slot[s, "node"]) report("pod " slot[s, "pod"] " runs on " pod[u, "NODE"])
    present = 1
    if (slot[s, "requests"] == "") set(s, "requests", requests_of(u))
    if (slot[s, "role"] == "moving" && pod[u, "READY"] != "True") set(s, "unready", 1)
    set(s, "prefix", pod[u, "PREFIX"]); set(s, "claims", pod[u, "CLAIMS"]); set(s, "ports", pod[u, "PORTS"])
  }
  if (lost != "" && !present) report(lost)
}
function check_nodes(  list, n, node, asked, fact, part, key) {
  for (n = split(names, list, " "); n; n--) {
    asked[node = list[n]]
    if (!(node in cordoned))
      report("node " node " does not exist" (is("new", node) ? " (add it, and name it with apply-plan --node)" : ""))
    else if (cordoned[node] && is("target", node) && !is("cordoned", node) &&
             !(("label", node, "kubestow/temporary-cordon") in live)) report("node " node " is cordoned")
  }
  for (fact in taints) {
    split(fact, part, "|")
    if (part[2] in asked && is("target", part[2]) && !(fact in facts) &&
        part[3] !~ /^(node.kubernetes.io\/unschedulable|kubestow\/hold)=|:PreferNoSchedule$/)
      report("node " part[2] " has the new taint " part[3])
  }
  for (fact in facts) {
    split(fact, part, "|"); key = part[1] SUBSEP part[2] SUBSEP part[3]
    if (!(part[2] in asked)) continue
    if (part[1] == "label" && (!(key in live) || live[key] "" != part[4] ""))
      report("node " part[2] " lacks the label " part[3] "=" part[4])
    # Allocatable memory varies by a few pages between boots.
    if (part[1] == "offers" && (!(key in live) || amount(live[key]) < part[4] * 0.9999))
      report("node " part[2] " has less allocatable " part[3])
  }
}
function read_usage(  s, u, n, node, planned) {
  for (s = 0; s < slots; s++) {
    u = slot[s, "uid"]
    if (slot[s, "state"] != "" || !has_ended(u) && pod[u, "NODE"] == "") unplaced[s]
    else if (!has_ended(u) && pod[u, "NODE"] == slot[s, "node"]) {
      planned[u]; location[s] = pod[u, "NODE"]; size[s] = requests_of(u)
    }
  }
  for (n = 1; n <= pod_count; n++) {
    u = uids[n]; node = pod[u, "NODE"]
    if (has_ended(u) || !is("target", node) && !is("drained", node)) continue
    if (is("target", node)) charge(node, requests_of(u), 1)
    if (u in planned || is("pod", node "|" u)) continue
    arrivals[node] = arrivals[node] " " u; differs[node]
    if (mode == "first" && is("drained", node) && !belongs_to_node(u) && treatment(u) == "" &&
        !(lenient == 1 && is("target", node)))
      report("node " node " runs pod " key_of(u) ", which the plan does not expect")
  }
}
# Simulates a binding. If its node now has an obstacle, a pod that is not steered may take an alternative.
function bind(s, node,  problem, others, count, n) {
  if (node in differs && (problem = obstacle(s, node)) != "") {
    count = split(alternatives[slot[s, "workload"]], others, " ")
    for (n = 1; n <= count; n++) if (others[n] in cordoned && !cordoned[others[n]] && obstacle(s, others[n]) == "") break
    if (n > count) report("node " node " " problem)
    else differs[node = others[n]]
  }
  charge(node, size[s] = slot[s, "requests"], 1); location[s] = node; delete unplaced[s]
}
# Simulates that a rolling drain has emptied a node: only the arrivals that belong to the node remain.
function clear(node,  others, n) {
  n = split(arrivals[node], others, " "); arrivals[node] = ""
  for (; n; n--) {
    if (belongs_to_node(others[n])) arrivals[node] = arrivals[node] " " others[n]
    else charge(node, requests_of(others[n]), -1)
  }
}
# Steps are step|BATCH|leave|SLOT, step|BATCH|bind|SLOT|NODE and step|BATCH|clear|NODE.
function play_steps(  n, step, s) {
  for (n = 1; n <= step_count; n++) {
    split(steps[n], step, "|"); s = step[4]
    if (step[2] + 0 < batch + 0) continue
    if (step[3] == "clear") clear(step[4])
    else if (step[3] == "bind") { if (s in unplaced) bind(s, step[5]) }
    else if (s in location) { charge(location[s], size[s], -1); delete location[s]; unplaced[s] }
  }
}
END {
  check_nodes()
  if (mode == "first") identify_pods()
  read_usage()
  if (lenient != 1) play_steps()
}
