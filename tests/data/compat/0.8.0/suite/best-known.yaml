# Best-known values of each round: written by `kubestow regress`, compared by `kubestow regress check`.
# A bound holds given the values of the tiers above it; `by` is the version that first reached or proved it.
formatVersion: 1
instances:
  "../snapshot.json.gz":
    input: sha256:04343cc9bc1d5bf362a63b92cf0d74b21819da87e918ce5d4897292ea181b92e
    rules: "kube-scheduler 1.36, default limits"
    input/parts: {"objects": "5229b9f23538a64b", "profile": "e3b0c44298fc1c14"}
    greedy:
    - {tier: "scheduled[priority=20]", sense: max, value: 2, by: "0.8.0"}
    - {tier: "violations[priority=20]", sense: min, value: 0, by: "0.8.0"}
    - {tier: "evicted[priority=20,victim=10]", sense: min, value: 0, by: "0.8.0"}
    - {tier: "scheduled[priority=10]", sense: max, value: 0, by: "0.8.0"}
    - {tier: "violations[priority=10]", sense: min, value: 0, by: "0.8.0"}
    - {tier: "evicted[priority=10,victim=5]", sense: min, value: 0, by: "0.8.0"}
    - {tier: "scheduled[priority=5]", sense: max, value: 0, by: "0.8.0"}
    - {tier: "violations[priority=5]", sense: min, value: 0, by: "0.8.0"}
    - {tier: "evicted[priority=5,victim=0]", sense: min, value: 0, by: "0.8.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.8.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.8.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.8.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.8.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.8.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.8.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.8.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.8.0"}
    greedy/plan:
      nodes: {"mill/small-0": "n-2", "mill/small-1": "n-1"}
    optimal:
    - {tier: "scheduled[priority=20]", sense: max, value: 2, bound: 2, by: "0.8.0"}
    - {tier: "violations[priority=20]", sense: min, value: 0, bound: 0, by: "0.8.0"}
    - {tier: "evicted[priority=20,victim=10]", sense: min, value: 0, bound: 0, by: "0.8.0"}
    - {tier: "scheduled[priority=10]", sense: max, value: 1, bound: 1, by: "0.8.0"}
    - {tier: "violations[priority=10]", sense: min, value: 0, bound: 0, by: "0.8.0"}
    - {tier: "evicted[priority=10,victim=5]", sense: min, value: 0, bound: 0, by: "0.8.0"}
    - {tier: "scheduled[priority=5]", sense: max, value: 0, bound: 0, by: "0.8.0"}
    - {tier: "violations[priority=5]", sense: min, value: 0, bound: 0, by: "0.8.0"}
    - {tier: "evicted[priority=5,victim=0]", sense: min, value: 1, bound: 1, by: "0.8.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.8.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.8.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.8.0"}
  "guard-service":
    input: sha256:7a25174ef676c80d0da60ccab8b57dffdf955daed28c1e7214f702086e0de58c
    rules: "kube-scheduler 1.36, default limits"
    input/parts: {"objects": "f3aa4deacebd46fa", "profile": "e3b0c44298fc1c14"}
    greedy:
    - {tier: "scheduled[priority=500]", sense: max, value: 0, by: "0.8.0"}
    - {tier: "violations[priority=500]", sense: min, value: 0, by: "0.8.0"}
    - {tier: "evicted[priority=500,victim=100]", sense: min, value: 0, by: "0.8.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.8.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.8.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.8.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.8.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.8.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.8.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.8.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.8.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "scheduled[priority=500]", sense: max, value: 0, bound: 0, by: "0.8.0"}
    - {tier: "violations[priority=500]", sense: min, value: 0, bound: 0, by: "0.8.0"}
    - {tier: "evicted[priority=500,victim=100]", sense: min, value: 0, bound: 0, by: "0.8.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.8.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.8.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.8.0"}
