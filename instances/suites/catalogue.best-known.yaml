# Best-known values of each round: written by `kubestow regress`, compared by `kubestow regress check`.
# A bound holds given the values of the tiers above it; `by` is the version that first reached or proved it.
formatVersion: 1
instances:
  "budget-hits-the-wrong-pod":
    input: sha256:0ee88db1c9fc2a522d23661dbabb194a08ea84c722543cfe799133368204ac85
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=10]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=10]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "evicted[priority=10,victim=5]", sense: min, value: 1, by: "0.1.0"}
    - {tier: "evicted[priority=10,victim=3]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 1, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/ask-0": "n-1"}
      evicted: ["shop/trio-0"]
    optimal:
    - {tier: "scheduled[priority=10]", sense: max, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "violations[priority=10]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "evicted[priority=10,victim=5]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "evicted[priority=10,victim=3]", sense: min, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "drain-budget":
    input: sha256:120c9c8f01b9bf5ad86dee0a287f6d0ca7332ab59299995ba4a9eb4bc598852e
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "drain-no-room":
    input: sha256:67e77245b409e90c97f91882954a0fa749c99d00255f4003287ab6b8e6fc24a2
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "drain-one-order":
    input: sha256:ec7b0fd654dc87e992f2495ec0524b88a1ac5bb348c9f5d456a7302bf5c141ac
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "fallback-armed-by-another-plugin":
    input: sha256:2b5a031270b0ceab6d242f6e5bf6b26684b57f535d5447d94e1b1d522a5fda37
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 1, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/mart-3": "a-1"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "fallback-autoscaler-is-silent":
    input: sha256:6175ea95a2c1c6e707091a861f3c7a70b132a17449251ed6d887cbb62d84214a
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 1, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/gallery-1": "a-1"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "fallback-balloon-makes-room":
    input: sha256:f2f1061b93a93152bf704171b806c63827b8988ba0f5884358ba7aac1795648c
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "evicted[priority=0,victim=-10]", sense: min, value: 1, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 1, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/mart-1": "b-1"}
      evicted: ["shop/balloon-1"]
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "evicted[priority=0,victim=-10]", sense: min, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "fallback-both-criteria":
    input: sha256:cbd751b2f0eb6abfcfc42e6e7f664c704e1fc0b60114bc981b5eb0cd70dba835
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "fallback-node-has-come":
    input: sha256:b0dd71177b7cddd4e8c7fd552c13bb955d0ec47b93028a8540acf1fbeb2bdbb0
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/mart-1": "b-2"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "fallback-node-is-coming":
    input: sha256:4fbb7885d6909c272beaffbcafd5844d1b9addfb083d05225f91f810454bd697
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "fallback-nominated-stays-hard":
    input: sha256:0f651794b22a8188f302eaa4d72a4fe1be5525b72163422100ee3b8bc1a3ce99
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/mart-1": "b-1"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "fallback-preemption-failed":
    input: sha256:85fa1f241a8c58b1ce08196660cb0dde7e080122f9012d542d0c3fdabc9d1999
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 1, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/mart-1": "a-1"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "fallback-sixty-four-cpu":
    input: sha256:927a3e19e58c8bd556227239a5e2389cf1bd9101e8623fb35565d50cb0ac21d2
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 1, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/solver-1": "a-2"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "fallback-stockout":
    input: sha256:f0b56fd83eb531b0941febbf87439d1fe7d247904a7fc6ed2a7bb3a8642411ef
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 1, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/mart-1": "a-1"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "filters-node-rules":
    input: sha256:c2464a7e7a79ead3ca98e4bf327843fc4cb059c77680c03abab37c84e1be132a
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, by: "0.4.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.4.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.4.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/web": "general"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, bound: 1, by: "0.4.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.4.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.4.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.4.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.4.0"}
  "filters-volumes":
    input: sha256:0028b96d87cb6b0a348b98b2f227bbb37d3768a760f5ce1e9d1779621494f276
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, by: "0.4.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.4.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.4.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/web": "n-a"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, bound: 1, by: "0.4.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.4.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.4.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.4.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.4.0"}
  "group-evicted-whole":
    input: sha256:37a9eef4a7eb97f175a120019cc82e89fbce93fb94dd26e9e32f2c4309d18037
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=1000]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=1000]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "evicted[priority=1000,victim=0]", sense: min, value: 1, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 1, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/checkout-0": "w-3"}
      evicted: ["shop/train-2"]
    optimal:
    - {tier: "scheduled[priority=1000]", sense: max, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "violations[priority=1000]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "evicted[priority=1000,victim=0]", sense: min, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "guard-against-all-but-the-system":
    input: sha256:2dd872c12aa50e0f00f21a04502d3be85a2524b8f97db2a9c92dc14763636094
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=2000000000]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=2000000000]", sense: min, value: 1, by: "0.1.0"}
    - {tier: "evicted[priority=2000000000,victim=1000000000]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "evicted[priority=2000000000,victim=100]", sense: min, value: 1, by: "0.1.0"}
    - {tier: "scheduled[priority=1000000000]", sense: max, value: 0, by: "0.1.0"}
    - {tier: "violations[priority=1000000000]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "evicted[priority=1000000000,victim=100]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 1, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"kube-system/names-0": "n-2"}
      evicted: ["shop/vault-1"]
    optimal:
    - {tier: "scheduled[priority=2000000000]", sense: max, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "violations[priority=2000000000]", sense: min, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "evicted[priority=2000000000,victim=1000000000]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "evicted[priority=2000000000,victim=100]", sense: min, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "scheduled[priority=1000000000]", sense: max, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "violations[priority=1000000000]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "evicted[priority=1000000000,victim=100]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "guard-at-the-value":
    input: sha256:c5131aa83b05c648b375b4c25fda3abdf82e22f0f16ef2f301bfe6746d09fae1
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=1000]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=1000]", sense: min, value: 1, by: "0.1.0"}
    - {tier: "evicted[priority=1000,victim=100]", sense: min, value: 1, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 1, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/ask-0": "n-1"}
      evicted: ["shop/vault-1"]
    optimal:
    - {tier: "scheduled[priority=1000]", sense: max, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "violations[priority=1000]", sense: min, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "evicted[priority=1000,victim=100]", sense: min, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "guard-below-the-value":
    input: sha256:b3243128454afbf9837dd39c462e1fc86c5f5cd06df7a9c68f68141529b72614
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=500]", sense: max, value: 0, by: "0.1.0"}
    - {tier: "violations[priority=500]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "evicted[priority=500,victim=100]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "scheduled[priority=500]", sense: max, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "violations[priority=500]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "evicted[priority=500,victim=100]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "guard-next-door":
    input: sha256:8f3c59b5c2ecebb6d638e3ca9d72e15c1d97e19a9d0287519cd3c786d16acfa1
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=500]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=500]", sense: min, value: 1, by: "0.1.0"}
    - {tier: "evicted[priority=500,victim=100]", sense: min, value: 1, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 1, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/ask-0": "n-2"}
      evicted: ["shop/batch-0"]
    optimal:
    - {tier: "scheduled[priority=500]", sense: max, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "violations[priority=500]", sense: min, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "evicted[priority=500,victim=100]", sense: min, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "guard-one-to-spare":
    input: sha256:1468ef68aa3cb688b75e4065ff24cf0056621e723fd514bd958c218493df32de
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=500]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=500]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "evicted[priority=500,victim=100]", sense: min, value: 1, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 1, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/ask-0": "n-1"}
      evicted: ["shop/vault-1"]
    optimal:
    - {tier: "scheduled[priority=500]", sense: max, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "violations[priority=500]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "evicted[priority=500,victim=100]", sense: min, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "guard-service":
    input: sha256:7a25174ef676c80d0da60ccab8b57dffdf955daed28c1e7214f702086e0de58c
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=500]", sense: max, value: 0, by: "0.1.0"}
    - {tier: "violations[priority=500]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "evicted[priority=500,victim=100]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "scheduled[priority=500]", sense: max, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "violations[priority=500]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "evicted[priority=500,victim=100]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "guard-training-job":
    input: sha256:159ae92fae25df2d8a4c3c5ecd8af26b266639e6e2d69feef2db8951f881da8b
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=500]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=500]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "evicted[priority=500,victim=150]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "evicted[priority=500,victim=100]", sense: min, value: 1, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 1, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/report": "w-2"}
      evicted: ["shop/worker-5"]
    optimal:
    - {tier: "scheduled[priority=500]", sense: max, value: 2, bound: 2, by: "0.1.0"}
    - {tier: "violations[priority=500]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "evicted[priority=500,victim=150]", sense: min, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "evicted[priority=500,victim=100]", sense: min, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "guard-two-needed":
    input: sha256:940bd49a1b8aeb4eaf32ebe905a8944095af6c59ea76703a6e582cb43194c1c8
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=500]", sense: max, value: 0, by: "0.1.0"}
    - {tier: "violations[priority=500]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "evicted[priority=500,victim=100]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "scheduled[priority=500]", sense: max, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "violations[priority=500]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "evicted[priority=500,victim=100]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "guard-without-effect":
    input: sha256:2e287bec02616851e901dcb4bc88ee3b55eecac6f701e74bf3f682980c629e1f
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=500]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=500]", sense: min, value: 1, by: "0.1.0"}
    - {tier: "evicted[priority=500,victim=100]", sense: min, value: 1, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 1, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/ask-0": "n-1"}
      evicted: ["shop/vault-1"]
    optimal:
    - {tier: "scheduled[priority=500]", sense: max, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "violations[priority=500]", sense: min, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "evicted[priority=500,victim=100]", sense: min, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "hints-a-node-arrives":
    input: sha256:73caf4f99cd95e9f3c7414228bd9fad19e4f5d41ca9bcd165f24a5b2907465f7
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/indexer": "disk-2"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "hints-claim-not-found":
    input: sha256:3b05731dd16074635fbb437b5de05bff015f4bdfa4cc3351b0fac9cef7a08dfb
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "hints-two-rejectors":
    input: sha256:2508b70c6fb11e8a4c6372db5422baf0c7e4eba647267533a5bb9ceb7dabba35
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "hints-waiting-for-a-driver":
    input: sha256:043d3743204a47462b3b3f6d2d40d8527e396c023b407b159b4506c8fb6a8b28
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/draw": "dev-1"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "kueue-free-a-rack":
    input: sha256:4273fbe857422cda1ce2a30d06af8738a556ec8109b964faec24c66f7b1b99f6
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, by: "0.2.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.2.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.2.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.2.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.2.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, bound: 0, by: "0.2.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.2.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.2.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.2.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.2.0"}
  "min-domains-five-nodes":
    input: sha256:1a99fa493625933abdfc04ba86b5a3559fc5d3f3d5214b811b15d21cfb062cba
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 4, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/kiosk-6": "n-4", "shop/kiosk-7": "n-5", "shop/kiosk-8": "n-4", "shop/kiosk-9": "n-5"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 4, bound: 4, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "min-domains-three-nodes":
    input: sha256:8bca79661488280ddd65d4274179ad11eec8003a91fe1365209c414316aac2c8
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 6, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/kiosk-0": "n-1", "shop/kiosk-1": "n-2", "shop/kiosk-2": "n-3", "shop/kiosk-3": "n-1", "shop/kiosk-4": "n-2", "shop/kiosk-5": "n-3"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 6, bound: 6, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "min-domains-three-zones":
    input: sha256:4c9f81630bacfaa01d002b1bace4614eed1bdb0026b8737845a4a1e8f8516e6c
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "min-domains-upgrade":
    input: sha256:a3d02abedeef136232215c491fcfac8e43ab1ccc007a3764e0776b1e62abd7d0
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "provision-consolidate":
    input: sha256:ec42361da68f3beac898ae939859d8233935f91588bd4639e1eef2ce8bb9eecd
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/web-3": "large-1"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "provision-third-zone":
    input: sha256:767cd8182808a93b775aacb3b456badd1d67a4d08e776564970ea5e9a68ab103
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=100]", sense: max, value: 0, by: "0.1.0"}
    - {tier: "violations[priority=100]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "evicted[priority=100,victim=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "scheduled[priority=0]", sense: max, value: 0, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "scheduled[priority=100]", sense: max, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "violations[priority=100]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "evicted[priority=100,victim=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "scheduled[priority=0]", sense: max, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "queued-jobs":
    input: sha256:7bcc194f8ea4d1c3962ab6ed9dc2c76f4c1fc55dc957c7e6fe089730c85efbec
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, by: "0.2.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.2.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.2.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.2.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.2.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"ml/tune-0": "a1"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, bound: 1, by: "0.2.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.2.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.2.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.2.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.2.0"}
  "rack-by-pod-affinity":
    input: sha256:03b920ef4e238de0813d5f353cb53f2b891063185615c3bc15cb9e8a40765c46
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 3, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/train-0": "r1-1", "shop/train-1": "r1-1", "shop/train-2": "r1-1"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 4, bound: 4, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "rack-desired-count":
    input: sha256:df126100d193b07602505a77ea938c25b2875e859a8c3d7f8824ca615795d731
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 2, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 2, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/crawl-0": "r1-1", "shop/crawl-1": "r1-1"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 2, bound: 2, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "rack-gang-dead-end":
    input: sha256:18c57ab2837b4851113555b947fcc764ba2b031640008d660543c467605d4cbd
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 3, bound: 3, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "rack-linked-cards":
    input: sha256:b72f392662108d150c8826f3953ac6a502d8157e146f8e9b170d12cf0817566c
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 2, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/pair-0": "f2-1", "shop/pair-1": "f2-2"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 2, bound: 2, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "rack-linked-cards-dead-end":
    input: sha256:3e7ea9c7d7469cf6132f4ad9518a20fdebb95b6b91cb4c78a4cd108c1450bd5c
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 2, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/tune-0": "f2-1", "shop/tune-1": "f2-2"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 4, bound: 4, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "rack-tightest-fit":
    input: sha256:11f0497bfb8888652f0ef7f387da144b997d5a5df71387edb9c188380c213edb
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 3, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/mesh-0": "r2-1", "shop/mesh-1": "r2-1", "shop/mesh-2": "r2-1"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 3, bound: 3, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "rack-training-job":
    input: sha256:406cee9168c975186925304b98d5749b23180aaa431cb5bfadb66da17c13026b
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/notebook": "r2-1"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 5, bound: 5, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "rack-two-replicas":
    input: sha256:314396127a15ce64964b7c11060befea4e106c22a8c89aba84f1be68f90ec062
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 6, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/twin-0-0": "r1-1", "shop/twin-0-1": "r1-1", "shop/twin-0-2": "r1-1", "shop/twin-1-0": "r2-1", "shop/twin-1-1": "r2-1", "shop/twin-1-2": "r2-1"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 6, bound: 6, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "rebalance-gang":
    input: sha256:223f0b7ca9a33d6322be54aa2c8526868bda1adc195fefc9742ee21e913fc4bb
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "rebalance-half-used":
    input: sha256:7ae2df8251f92cb5754a2ff2e0b94d138f18912ff307179e606b7ffc9ee317a8
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "scores-leave-capacity":
    input: sha256:dd265317c2aebedb3f2b49e829d8d07cce0eb35a76b19121b4def368856ac51f
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 6, by: "0.4.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.4.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.4.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/batch": "batch-even", "shop/batch-db": "batch-ssd", "shop/ml-db": "ml-ssd", "shop/model": "ml-warm", "shop/web": "web-large", "shop/web-db": "web-ssd"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 6, bound: 6, by: "0.4.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.4.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.4.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.4.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.4.0"}
  "scores-soft-rules":
    input: sha256:b7615709b5535aae2bd123375e67743f6806bccf25bf8372701b7fd5fde05385
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 6, by: "0.4.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.4.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.4.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/api": "small-c", "shop/billing": "large-a", "shop/search": "small-b", "shop/web-0": "large-a", "shop/web-1": "small-b", "shop/web-2": "small-c"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 6, bound: 6, by: "0.4.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.4.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.4.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.4.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.4.0"}
  "suggest-cordon":
    input: sha256:87bf9fd12929588fe8188f2db63ed64b67990c48eefd923e89f64403dff1c0d2
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, by: "0.2.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.2.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.2.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.2.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.2.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, bound: 0, by: "0.2.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.2.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.2.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.2.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.2.0"}
  "tree-child-that-cannot-be-ready":
    input: sha256:94248b478ea2f1bce6041cc19037708fa8ffcd9cdccc0b223cab4c2ab0b52d56
    rules: "kube-scheduler 1.37, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 4, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/second-0": "n1", "shop/second-1": "n1", "shop/third-0": "n1", "shop/third-1": "n1"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 4, bound: 4, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "tree-cubes-in-a-superslice":
    input: sha256:19be2c7b3fd077ba48a89db0ea961bbbb1d4be549abefdda9b5bf9a5f973cc45
    rules: "kube-scheduler 1.37, default limits"
    greedy:
    - {tier: "scheduled[priority=100]", sense: max, value: 0, by: "0.1.0"}
    - {tier: "violations[priority=100]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "scheduled[priority=100]", sense: max, value: 6, bound: 6, by: "0.1.0"}
    - {tier: "violations[priority=100]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "tree-disaggregated-serving":
    input: sha256:25fcc3d6507af58dd2f358af7bd7d1720717fb7526af833b57c36f088dbee196
    rules: "kube-scheduler 1.37, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 10, bound: 10, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "tree-makes-room-as-one":
    input: sha256:775269998671b71f301d5cd586e73e7055939f9ab9637bcc0291f4cc7c950b19
    rules: "kube-scheduler 1.37, default limits"
    greedy:
    - {tier: "scheduled[priority=100]", sense: max, value: 5, by: "0.1.0"}
    - {tier: "violations[priority=100]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "evicted[priority=100,victim=0]", sense: min, value: 2, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 2, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/launcher-0": "n1", "shop/workers-0": "n2", "shop/workers-1": "n2", "shop/workers-2": "n1", "shop/workers-3": "n2"}
      evicted: ["shop/batch-a-0", "shop/batch-b-0"]
    optimal:
    - {tier: "scheduled[priority=100]", sense: max, value: 5, bound: 5, by: "0.1.0"}
    - {tier: "violations[priority=100]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "evicted[priority=100,victim=0]", sense: min, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "tree-no-way-back":
    input: sha256:61fd672cc5c732c6fadb34e333f31d95d5826a168abc948cafa4e0425087d57a
    rules: "kube-scheduler 1.37, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 3, bound: 3, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "tree-resource-stealing":
    input: sha256:f7f4f2510d2baf7ec8eb17d383403c21d970c467522b0bc7e08c7358c8a6dbaa
    rules: "kube-scheduler 1.37, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 6, bound: 6, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "tree-training-with-a-data-stage":
    input: sha256:18308c271ef5312def57df96c7f618b23a2870f8fc3d49ed9d51d77a2ca48845
    rules: "kube-scheduler 1.37, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 3, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/loaders-0": "n1", "shop/loaders-1": "n2", "shop/loaders-2": "n1"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 6, bound: 6, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "tree-two-blocks":
    input: sha256:29d0f890fe56991eef58186bb45531d938f515227d6d0cff90fd32b6fef46c5b
    rules: "kube-scheduler 1.37, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 8, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/left-0": "b1", "shop/left-1": "b1", "shop/left-2": "b1", "shop/left-3": "b1", "shop/right-0": "b2", "shop/right-1": "b2", "shop/right-2": "b2", "shop/right-3": "b2"}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 8, bound: 8, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "what-if-web":
    input: sha256:4a5db4dbc080dff1cb277c6aadf422fc5b43f79add5f1c7afbdbd6713a811699
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=50]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=50]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "evicted[priority=50,victim=0]", sense: min, value: 1, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 1, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/report": "b-1"}
      evicted: ["shop/crunch-1"]
    optimal:
    - {tier: "scheduled[priority=50]", sense: max, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "violations[priority=50]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "evicted[priority=50,victim=0]", sense: min, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "why-four-wait":
    input: sha256:07f29962d2bddee915ee57d3212817a041b245ab1783f763bd870a35fff023c8
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {}
    optimal:
    - {tier: "scheduled[priority=0]", sense: max, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "violations[priority=0]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
  "zone-spread-dead-end":
    input: sha256:a2cc916cfcbbe358db1196217e5f03eb2a2b5eaf944b71e772e089826efc041a
    rules: "kube-scheduler 1.36, default limits"
    greedy:
    - {tier: "scheduled[priority=1000]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=1000]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "evicted[priority=1000,victim=900]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "scheduled[priority=900]", sense: max, value: 1, by: "0.1.0"}
    - {tier: "violations[priority=900]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "evicted[priority=900,victim=100]", sense: min, value: 0, by: "0.1.0"}
    - {tier: "scheduled[priority=100]", sense: max, value: 5, by: "0.1.0"}
    - {tier: "violations[priority=100]", sense: min, value: 2, by: "0.1.0"}
    - {tier: "evicted[priority=100,victim=0]", sense: min, value: 3, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, by: "0.1.0"}
    - {tier: "exposed[node]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "exposed[zone]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "evicted[all]", sense: min, value: 3, by: "0.4.0"}
    - {tier: "unmet[preferences]", sense: min, value: 0, by: "0.4.0"}
    - {tier: "unmet[spread]", sense: min, value: 0, by: "0.4.0"}
    greedy/plan:
      nodes: {"shop/gateway": "c-1", "shop/ledger": "c-2", "shop/web-0": "a-2", "shop/web-1": "b-2", "shop/web-2": "c-1", "shop/web-3": "a-1", "shop/web-4": "b-1"}
      evicted: ["shop/batch-0", "shop/batch-1", "shop/batch-2"]
    optimal:
    - {tier: "scheduled[priority=1000]", sense: max, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "violations[priority=1000]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "evicted[priority=1000,victim=900]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "scheduled[priority=900]", sense: max, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "violations[priority=900]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "evicted[priority=900,victim=100]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "scheduled[priority=100]", sense: max, value: 7, bound: 7, by: "0.1.0"}
    - {tier: "violations[priority=100]", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "evicted[priority=100,victim=0]", sense: min, value: 1, bound: 1, by: "0.1.0"}
    - {tier: "fallback", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "firstAvailable", sense: min, value: 0, bound: 0, by: "0.1.0"}
    - {tier: "desiredCount", sense: min, value: 0, bound: 0, by: "0.1.0"}
