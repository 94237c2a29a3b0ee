# One cycle of a batch: records what has happened, and prints the next requests as lines ACTION|ARGUMENT|...
# `listed` has the namespaces whose bound pods are up to date, or is "*". A slot goes through these states:
#   queued, refused   the pod awaits its eviction; refused means that the API server rejected the last attempt
#   evicted           its replacement has not appeared yet
#   created           the replacement exists, and a gate or a closed node keeps it pending
#   nominated         it is nominated to its target, and waits for its turn and its blockers
#   released          kube-scheduler may bind it
#   landed            it is bound, and not ready yet; after that, the state is empty
# Other fields of a slot: `uid` is its current pod, and `leaving` its old pod until that is gone. `turn` is
# its position among the evictions, and `rank` among the bindings. `blockers` are the slots whose old pods
# must be gone before it is bound. `held` is 1 if its target is closed to kube-scheduler.
function stop(text) { if (!stopped++) print "fail|" text }
function namespace_of(s) { return substr(slot[s, "pod"], 1, index(slot[s, "pod"], "/") - 1) }
function is_current(s) { return listed == "*" || index(" " listed " ", " " namespace_of(s) " ") }
function awaits_eviction(s) { return slot[s, "state"] ~ /^(queued|refused)$/ }
function enter(s, state) { set(s, "state", state); set(s, "since", now) }
# Drops the hash of a ReplicaSet: ns/ReplicaSet/web-5d4 gives ns/ReplicaSet/web. Other workloads give "".
function deployment_of(workload) { return workload ~ /\/ReplicaSet\// && sub(/-[^-]*$/, "", workload) ? workload : "" }

# A replacement has the same controller and name or, except in a StatefulSet, the same generateName, which
# includes the index of the pod of a Job.
function find_replacement(s,  candidates, count, n, u, match_by_prefix) {
  count = split(new_pods[slot[s, "workload"]], candidates, " ")
  for (n = 1; n <= count; n++) {
    if ((u = candidates[n]) in taken) continue
    if (key_of(u) == slot[s, "pod"]) return u
    if (match_by_prefix == "" && slot[s, "workload"] !~ /\/StatefulSet\// &&
        (slot[s, "prefix"] == "" || pod[u, "PREFIX"] == slot[s, "prefix"])) match_by_prefix = u
  }
  return match_by_prefix
}
# Skips an eviction that is no longer needed, and clears `leaving` once the old pod and its devices are gone.
function observe_departure(s,  u) {
  u = slot[s, "uid"]
  if (awaits_eviction(s) && (has_ended(u) || pod[u, "DELETED"] != "" || pod[u, "NODE"] != slot[s, "source"])) {
    print "say|skip " slot[s, "pod"] ": it has ended or moved"
    if (!has_ended(u) && pod[u, "DELETED"] != "") set(s, "leaving", u)
    enter(s, "")
  }
  if ((u = slot[s, "leaving"]) == "" || !has_ended(u)) return
  if (slot[s, "state"] == "evicted" && is_job(slot[s, "workload"]) && pod[u, "PHASE"] == "Succeeded") enter(s, "")
  if (slot[s, "devices"]) print "devices|" s "|" slot[s, "pod"] "|" u
  else set(s, "leaving", "")
}
# Follows a replacement until it is ready. Stops if it fails, or is unschedulable for `patience` seconds.
function observe_landing(s,  u, node) {
  u = slot[s, "uid"]; node = pod[u, "NODE"]
  if (pod[u, "PHASE"] == "Succeeded" || slot[s, "state"] == "landed" && !((u, "UID") in pod) && is_job(slot[s, "workload"])) {
    enter(s, "")
  } else if (has_ended(u) || pod[u, "DELETED"] != "") {
    if (is_current(s)) stop("the new pod of " slot[s, "pod"] " failed or was deleted")
  } else if (node == "") {
    if (slot[s, "state"] == "released" && slot[s, "steering"] != "hold" && pod[u, "REASON"] == "Unschedulable" &&
        now - slot[s, "since"] > patience) stop("pod " key_of(u) " is unschedulable; see kubectl describe pod")
  } else {
    if (slot[s, "state"] != "landed") land(s, u, node)
    if (pod[u, "READY"] == "True" || slot[s, "unready"]) enter(s, "")
  }
}
function land(s, u, node) {
  print "say|verify that " slot[s, "pod"] " lands on " (slot[s, "steering"] == "none" ? "a node" : slot[s, "target"])
  if (node != slot[s, "target"] && slot[s, "steering"] != "none") {
    if (exact) stop("pod " key_of(u) " landed on " node)
    else print "say|go on although pod " key_of(u) " landed on " node
  }
  set(s, "node", slot[s, "target"]); enter(s, "landed")
}
# Whether the controller has already deleted or replaced the pod, as it does when its group restarts.
function was_restarted(s,  u) {
  if (is_current(s) && (has_ended(u = slot[s, "uid"]) || pod[u, "DELETED"] != "")) return 1
  return (u = find_replacement(s)) != "" && key_of(u) == slot[s, "pod"]
}
function observe(s,  u) {
  if (slot[s, "restarts"] && awaits_eviction(s) && was_restarted(s)) { set(s, "leaving", slot[s, "uid"]); enter(s, "evicted") }
  if (is_current(s)) observe_departure(s)
  if (slot[s, "state"] == "evicted" && (u = find_replacement(s)) != "") {
    taken[u]; set(s, "uid", u); enter(s, slot[s, "steering"] == "none" ? "released" : "created")
  }
  if (slot[s, "state"] != "" && deployment_of(slot[s, "workload"]) in rolled_out)
    stop("the plan is stale: " slot[s, "pod"] " is being rolled out")
  if (slot[s, "state"] ~ /^(created|nominated|released|landed)$/ && slot[s, "target"] != "") observe_landing(s)
}

# With `others_only`, the old pod of slot s itself does not count as a blocker.
function blockers_are_gone(s, others_only,  blockers, n) {
  for (n = split(slot[s, "blockers"], blockers, " "); n; n--)
    if (!(others_only && blockers[n] == s) && (awaits_eviction(blockers[n]) || slot[blockers[n], "leaving"] != "")) return 0
  return 1
}
# Spread and affinity hold only if related pods are all evicted, and then bound in the planned order.
function has_turn(s,  related, n) {
  for (n = split(slot[s, "related"], related, " "); n; n--)
    if (related[n] in queued || !slot[s, "grouped"] && related[n] in first_rank && first_rank[related[n]] < slot[s, "rank"] + 0)
      return 0
  return 1
}
# Collects what `steer` needs to know of all slots: the workloads with a `queued` eviction, the `first_rank`
# that each workload has yet to bind, and the targets that must stay `closed`.
function note_dependencies(s,  state, workload, target) {
  state = slot[s, "state"]; workload = slot[s, "workload"]; target = slot[s, "target"]
  if (state == "queued") queued[workload]
  if (slot[s, "steering"] == "gate" && state ~ /^(queued|refused|evicted)$/) needs_policy = 1
  if (target == "" || state ~ /^(refused|landed)?$/) return
  if (listed == "" && state == "released" && !(slot[s, "uid"] in unbound)) return
  if (!(workload in first_rank) || slot[s, "rank"] + 0 < first_rank[workload]) first_rank[workload] = slot[s, "rank"] + 0
  # A held node opens once every pod that it is reserved for can be nominated.
  if (slot[s, "held"] == 1 && (!blockers_are_gone(s) || state ~ /^(queued|evicted)$/ && !slot[s, "ordered"])) closed[target]
}
function steer(s,  u, target) {
  u = slot[s, "uid"]; target = slot[s, "target"]
  if (target == "" || target in closed) return
  if (slot[s, "state"] == "created" && (slot[s, "held"] == 1 || has_turn(s))) {
    print "nominate|" s "|" key_of(u) "|" u "|nominate " slot[s, "pod"] " to " target "|" target
    enter(s, "nominated")
    if (slot[s, "held"] == 1) opening[target]
  }
  if (slot[s, "state"] == "nominated" && has_turn(s) && blockers_are_gone(s)) {
    if (slot[s, "steering"] == "gate")
      releases = releases "release|" s "|" key_of(u) "|" u "|lift the gate of the new " slot[s, "pod"] "\n"
    enter(s, "released")
  }
}
# Only a few pods are evicted per cycle, so that no replacement waits for the requests of a large batch.
# `state` selects the slots to evict: "queued" or "refused".
function evict(state,  n, s, u) {
  for (n = 1; n <= queue_length && evictions < parallel; n++) {
    s = queue[n]; u = slot[s, "uid"]
    if (slot[s, "state"] != state || slot[s, "delayed"] == 1 && !blockers_are_gone(s, 1)) continue
    print "evict|" s "|" key_of(u) "|" u "|" (state == "refused" ? "" : \
      "evict " key_of(u) (slot[s, "source"] == "" ? ", which is pending" : " from " slot[s, "source"]))
    evictions++
    if (state == "queued") busy = 1
  }
}
# Completes the message "wait until POD ...". The result is "" if the slot has finished.
function awaited(s,  state) {
  state = slot[s, "state"]
  if (state == "refused") return "may be evicted"
  if (state == "evicted" && (slot[s, "target"] != "" || !slot[s, "ordered"])) return "is replaced"
  if (state == "queued") return "is next"
  if (state != "" && slot[s, "target"] != "") return state == "landed" ? "is ready" : "is scheduled"
  return slot[s, "leaving"] == "" ? "" : "is gone"
}
# `known` has the pods of earlier cycles, and `taken` those that belong to a slot. `rolled_out` has the
# Deployments with a ReplicaSet that had no pod when the script began.
END {
  while ((getline line <"initial") > 0) { split(line, row, "|"); known[row[1]]; initial_workloads[row[2] "/" row[7]] }
  while ((getline line <"known") > 0) known[line]
  close("known")
  for (s = 0; s < slots; s++) taken[slot[s, "uid"]]
  for (n = 1; n <= pod_count; n++) {
    u = uids[n]
    if (!(workload_of(u) in initial_workloads) && deployment_of(workload_of(u)) != "") rolled_out[deployment_of(workload_of(u))]
    if (u in known) continue
    print u >>"known"
    if (!has_ended(u) && pod[u, "DELETED"] == "") new_pods[workload_of(u)] = new_pods[workload_of(u)] " " u
  }
  for (s = 0; s < slots; s++) observe(s)
  if (stopped) exit
  for (s = 0; s < slots; s++) note_dependencies(s)
  for (s = 0; s < slots; s++) steer(s)
  for (node in opening) print "open|" node
  for (n = 1; n <= pod_count; n++)
    if (index(pod[u = uids[n], "GATES"], gate) && !(u in taken) && pod[u, "DELETED"] == "" && !(("released " u) in known)) {
      releases = releases "release||" key_of(u) "|" u "|lift the gate of " key_of(u) ", which replaces no moved pod\n"
      print "released " u >>"known"
    }
  printf "%s", releases
  if (!needs_policy) print "ungate"
  for (s = 0; s < slots; s++) if (awaits_eviction(s)) { queue[slot[s, "turn"]] = s; if (slot[s, "turn"] + 0 > queue_length) queue_length = slot[s, "turn"] + 0 }
  evict("queued"); evict("refused")
  for (s = 0; s < slots; s++) {
    if ((event = awaited(s)) == "") continue
    unfinished = 1
    if (slot[s, "state"] == "evicted" && slot[s, "steering"] != "none" && now - slot[s, "since"] < 3) busy = 1
    if (event != "is next" && event != slot[s, "awaited"]) { print "say|wait until " slot[s, "pod"] " " event; set(s, "awaited", event) }
  }
  print "status|" (!unfinished ? "done" : busy ? "busy" : changed ? "changed" : "waiting")
}
