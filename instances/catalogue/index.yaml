# Descriptions and expected results of the bundled instances. The first is the default of `kubestow solve`.
# `expect` counts, for each scheduler: pods placed, evictions, budget violations and fallbacks applied.
# `needs` lists features used beyond pods, nodes and budgets. `without` repeats `expect` with feature gates off.
# `kubeVersion` is the kube-scheduler release, if it is not the default.
instances:
- name: zone-spread-dead-end
  title: One flexible pod in the wrong zone
  story: >-
    Three zones. The gateway may run anywhere and is first in the queue; the ledger must run with its
    data in zone c; seven web replicas are spread over the zones with maxSkew 1. Zone c has one empty
    node and one full of batch pods, under a budget that allows one disruption.
  source: "written for kubestow; the mechanism is that of KEP-895 and of kube-scheduler's DefaultPreemption"
  greedy: >-
    puts the gateway on the emptiest node, in zone c. The ledger then has to evict all three batch pods,
    two of them in violation of their budget, and zone c is left with capacity for one web replica:
    maxSkew stops the rollout at five of seven.
  optimal: >-
    puts the gateway into zone a and the ledger on the empty node, so all nine pods run after evicting
    one batch pod, within its budget.
  needs: []
  expect:
    greedy: {scheduled: 7, evictions: 3, violations: 2, fallbacks: 0}
    optimal: {scheduled: 9, evictions: 1, violations: 0, fallbacks: 0}
- name: min-domains-three-nodes
  title: "Ten replicas with minDomains 5 on three nodes"
  story: >-
    A deployment of ten replicas asks for at least five nodes (minDomains 5, maxSkew 2 by host name),
    expecting an autoscaler to add them. Only three nodes exist.
  source: "KEP-3022, How user stories are addressed"
  greedy: >-
    places two replicas on each node; the other four wait for two more nodes.
  optimal: >-
    the same: with fewer domains than minDomains the minimum counts as 0, so six is all that any order
    can place.
  needs: []
  expect:
    greedy: {scheduled: 6, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 6, evictions: 0, violations: 0, fallbacks: 0}
  without:
    featureGates: [MinDomainsInPodTopologySpread]
    greedy: {scheduled: 10, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 10, evictions: 0, violations: 0, fallbacks: 0}
- name: min-domains-five-nodes
  title: "Ten replicas with minDomains 5 on five nodes"
  story: >-
    The same deployment after the autoscaler has added two nodes: six replicas run, four are pending.
    From here on minDomains has no effect and plain skew holds.
  source: "KEP-3022, User Story"
  greedy: >-
    binds all four, first to the two new nodes.
  optimal: >-
    the same.
  needs: []
  expect:
    greedy: {scheduled: 4, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 4, evictions: 0, violations: 0, fallbacks: 0}
- name: min-domains-three-zones
  title: "Two pods in each of three zones, with minDomains 5"
  story: >-
    The example in the field's own description: maxSkew 2, minDomains 5, three zones that hold two
    matching pods each. There is plenty of capacity, yet one more pod would make a skew of 3 - 0.
  source: "KEP-3022, API"
  greedy: >-
    leaves the pod pending in all three zones.
  optimal: >-
    the same: every zone would exceed maxSkew.
  needs: []
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
  without:
    featureGates: [MinDomainsInPodTopologySpread]
    greedy: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 0}
- name: min-domains-upgrade
  title: A fourth domain that does not exist
  story: >-
    The cluster of the proposal's upgrade test: three nodes with two, two and one matching pods, and a
    new pod with maxSkew 1 and minDomains 4. With the gate off the field is ignored and the pod goes
    to the third node.
  source: "KEP-3022, Were upgrade and rollback tested"
  greedy: >-
    leaves the pod pending.
  optimal: >-
    the same: every node already holds maxSkew pods above a minimum of 0.
  needs: []
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
  without:
    featureGates: [MinDomainsInPodTopologySpread]
    greedy: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 0}
- name: fallback-stockout
  title: The zone that is sold out
  story: >-
    One replica runs in zone a; zone b is full, and the cloud has no more machines for it. The
    autoscaler has said so: NodeProvisioningInProgress is False. The second replica prefers running in
    zone a to waiting for ever.
  source: "KEP-3990, Story 1"
  greedy: >-
    treats the constraint as soft and binds the replica in zone a.
  optimal: >-
    the same; the plan says that the fallback costs a skew of 2 with maxSkew 1.
  needs: []
  expect:
    greedy: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 1}
    optimal: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 1}
  without:
    featureGates: [PodTopologySpreadFallbackMode]
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
- name: fallback-sixty-four-cpu
  title: A large pod for which no node can be provisioned
  story: >-
    Two pods that the autoscaler gave up on. One requests 64 cpu, for which only zone b's sold-out
    machines would do; it may now use the free machine of zone a. The other requests 96 cpu, which no
    machine has: its constraint falls back too, but a soft constraint makes no machine larger.
  source: "KEP-3990, How we implement NodeProvisioningInProgress in the cluster autoscaler"
  greedy: >-
    binds the first pod in zone a and leaves the second pending.
  optimal: >-
    the same.
  needs: []
  expect:
    greedy: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 1}
    optimal: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 1}
- name: fallback-node-is-coming
  title: A machine is on its way
  story: >-
    As in fallback-stockout, but the autoscaler found a machine: NodeProvisioningInProgress is True.
    The constraint stays hard and the replica waits for its zone.
  source: "KEP-3990, NodeProvisioningFailed"
  greedy: >-
    leaves the replica pending.
  optimal: >-
    the same: a constraint falls back only when its criteria hold.
  needs: []
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
- name: fallback-node-has-come
  title: The machine has joined
  story: >-
    A minute later: the new node of zone b has joined. The replica goes there, as its constraint asked
    from the start.
  source: "KEP-3990, NodeProvisioningFailed"
  greedy: >-
    binds the replica in zone b.
  optimal: >-
    the same, without any fallback.
  needs: []
  expect:
    greedy: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 0}
- name: fallback-autoscaler-is-silent
  title: The autoscaler does not respond
  story: >-
    The autoscaler is down and writes no condition at all. The scheduler's configuration gives it five
    minutes (nodeProvisioningTimeout). The gallery's replica has been unschedulable for six, the
    ticker's for one.
  source: "KEP-3990, Story 2"
  greedy: >-
    places the gallery's replica in zone a and keeps the ticker's pending.
  optimal: >-
    the same.
  needs: []
  expect:
    greedy: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 1}
    optimal: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 1}
- name: fallback-balloon-makes-room
  title: A balloon pod reserves capacity
  story: >-
    No autoscaler: balloon pods of negative priority reserve capacity in every zone. Zone b is full, but
    on its first attempt the replica can preempt the balloon there, so no fallback is needed.
  source: "KEP-3990, Story 3"
  greedy: >-
    nominates the replica to zone b and evicts the balloon.
  optimal: >-
    the same: one eviction, no fallback.
  needs: []
  expect:
    greedy: {scheduled: 1, evictions: 1, violations: 0, fallbacks: 0}
    optimal: {scheduled: 1, evictions: 1, violations: 0, fallbacks: 0}
- name: fallback-preemption-failed
  title: Nothing to preempt
  story: >-
    The same cluster without a balloon in zone b. The first attempt found no victims: PodScheduled is
    False and no node is nominated. The second attempt may use zone a.
  source: "KEP-3990, Story 3"
  greedy: >-
    binds the replica in zone a.
  optimal: >-
    the same, with the fallback applied.
  needs: []
  expect:
    greedy: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 1}
    optimal: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 1}
  without:
    featureGates: [PodTopologySpreadFallbackMode]
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
- name: fallback-nominated-stays-hard
  title: Nominated pods do not fall back
  story: >-
    Preemption succeeded in the last attempt: the replica is nominated to zone b and its victim has
    left. A nomination means that preemption did not fail, so the constraint stays hard, and zone b is
    where the replica binds.
  source: "KEP-3990, PreemptionFailed"
  greedy: >-
    binds the replica on its nominated node.
  optimal: >-
    the same, without a fallback.
  needs: []
  expect:
    greedy: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 0}
- name: fallback-both-criteria
  title: "Two criteria, and only one of them holds"
  story: >-
    Both criteria are listed. Preemption failed, but the autoscaler has not answered yet. All listed
    criteria must hold, so the constraint is still hard.
  source: "KEP-3990, What if are both specified"
  greedy: >-
    leaves the replica pending.
  optimal: >-
    the same.
  needs: []
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
- name: fallback-armed-by-another-plugin
  title: A fallback that was not needed
  story: >-
    The risk that the proposal accepts: the replica was rejected for lack of cpu, not for its skew, and
    preemption did not help, so its constraint is soft now. Meanwhile both zones have free capacity
    again. The replica prefers zone a, where its cache is.
  source: "KEP-3990, Risks and Mitigations"
  greedy: >-
    follows the preference into zone a and breaks the constraint that it could have kept.
  optimal: >-
    keeps the constraint: the fallback tier outranks every preference.
  needs: []
  expect:
    greedy: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 1}
    optimal: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 0}
- name: hints-a-node-arrives
  title: The node that a pod was waiting for
  story: >-
    Two pods were rejected by NodeAffinity. A node with an SSD has just been added, which is what one of
    them waits for; the other requires an accelerator, and that label is on no node yet.
  source: "KEP-4247, Story 1"
  greedy: >-
    binds the first pod and leaves the second.
  optimal: >-
    the same.
  needs: []
  expect:
    greedy: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 0}
- name: hints-two-rejectors
  title: Rejected by two plugins
  story: >-
    Three nodes: one has the required label but is full, and two have capacity but lack the label.
    NodeResourcesFit and NodeAffinity both reject the pod, and an event for either of them may requeue
    it.
  source: "KEP-4247, Pod rejected by one or more plugins"
  greedy: >-
    leaves the pod pending; its message names both reasons.
  optimal: >-
    the same.
  needs: []
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
- name: hints-waiting-for-a-driver
  title: Waiting for a device
  story: >-
    A pod whose device is being prepared: its earlier attempt ended in Pending, which is not a wasted
    cycle, so it is requeued without backoff. In this round, the device is free and the pod can start.
  source: "KEP-4247, Story 2"
  greedy: >-
    allocates the free device and binds the pod.
  optimal: >-
    the same.
  needs: [DRA]
  expect:
    greedy: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 0}
- name: hints-claim-not-found
  title: A missing PersistentVolumeClaim
  story: >-
    The pod mounts a PersistentVolumeClaim that does not exist. No retry helps until the claim exists;
    the proposal considers this case when it rejects a Blocked status.
  source: "KEP-4247, Alternatives"
  greedy: >-
    leaves the pod pending.
  optimal: >-
    the same.
  needs: [PersistentVolumeClaim]
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
- name: guard-service
  title: A service that must keep three replicas
  story: >-
    The checkout service runs three replicas under a budget of minAvailable 3, and its class guards
    that budget against everything below priority 1000. A pod of priority 500 arrives and every node
    is full.
  source: "KEP-4664, Story 1"
  greedy: >-
    leaves the pod pending.
  optimal: >-
    the same: no legal eviction exists. With the gate off the budget is broken for it.
  needs: []
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
  without:
    featureGates: [DisruptionPolicyInPriorityClass]
    greedy: {scheduled: 1, evictions: 1, violations: 1, fallbacks: 0}
    optimal: {scheduled: 1, evictions: 1, violations: 1, fallbacks: 0}
- name: guard-training-job
  title: A training job that must keep five workers
  story: >-
    Six workers, at least five must run, so the job can spare one. Two pods of priority 500 arrive: the
    report may run on any node, the audit only on w-2. A render pod on m-1 has a higher priority than a
    worker, but no budget.
  source: "KEP-4664, Story 2"
  greedy: >-
    gives the job's only spare disruption to the report, since a worker is the lower-priority victim,
    and the audit finds nothing left that it may evict.
  optimal: >-
    lets the report evict the render pod and keeps the spare worker for the audit: both start.
  needs: []
  expect:
    greedy: {scheduled: 1, evictions: 1, violations: 0, fallbacks: 0}
    optimal: {scheduled: 2, evictions: 2, violations: 0, fallbacks: 0}
- name: guard-below-the-value
  title: Below the guard value
  story: >-
    A node full with two pods of a class with value 100 that is guarded up to 1000, under an exhausted
    budget. The preemptor has priority 500.
  source: "KEP-4664, Design Details; preemptor below the value, budget violated"
  greedy: >-
    leaves the preemptor pending.
  optimal: >-
    the same: neither pod may be a victim.
  needs: []
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
  without:
    featureGates: [DisruptionPolicyInPriorityClass]
    greedy: {scheduled: 1, evictions: 1, violations: 1, fallbacks: 0}
    optimal: {scheduled: 1, evictions: 1, violations: 1, fallbacks: 0}
- name: guard-at-the-value
  title: Exactly at the guard value
  story: >-
    The same node; the preemptor has priority 1000, which is what the class allows.
  source: "KEP-4664, Design Details; preemptor at or above the value"
  greedy: >-
    evicts one of the two pods in violation of its budget.
  optimal: >-
    the same: one eviction, one violation.
  needs: []
  expect:
    greedy: {scheduled: 1, evictions: 1, violations: 1, fallbacks: 0}
    optimal: {scheduled: 1, evictions: 1, violations: 1, fallbacks: 0}
- name: guard-one-to-spare
  title: One disruption to spare
  story: >-
    The budget allows one disruption and the preemptor of priority 500 needs one victim.
  source: "KEP-4664, Design Details; preemptor below the value, budget kept"
  greedy: >-
    evicts the lower-priority pod, within the budget.
  optimal: >-
    the same.
  needs: []
  expect:
    greedy: {scheduled: 1, evictions: 1, violations: 0, fallbacks: 0}
    optimal: {scheduled: 1, evictions: 1, violations: 0, fallbacks: 0}
- name: guard-two-needed
  title: "Two victims needed, one to spare"
  story: >-
    The budget allows one disruption and the preemptor of priority 500 must evict both pods.
  source: "KEP-4664, Design Details; preemptor below the value, budget violated"
  greedy: >-
    leaves the preemptor pending: the second victim would violate the budget.
  optimal: >-
    the same.
  needs: []
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
  without:
    featureGates: [DisruptionPolicyInPriorityClass]
    greedy: {scheduled: 1, evictions: 2, violations: 1, fallbacks: 0}
    optimal: {scheduled: 1, evictions: 2, violations: 1, fallbacks: 0}
- name: guard-next-door
  title: An unguarded pod on another node
  story: >-
    One node holds guarded pods only, the other a batch pod without a guard, under an exhausted budget
    as well.
  source: "KEP-4664, Design Details; best effort for victims without the field"
  greedy: >-
    takes the second node and violates the batch pod's budget.
  optimal: >-
    the same: an unguarded budget is only best effort.
  needs: []
  expect:
    greedy: {scheduled: 1, evictions: 1, violations: 1, fallbacks: 0}
    optimal: {scheduled: 1, evictions: 1, violations: 1, fallbacks: 0}
- name: guard-against-all-but-the-system
  title: Guarded against all but the system
  story: >-
    The largest value that is allowed: only system-critical pods may break this budget. A user pod of
    the highest user priority and a system-cluster-critical pod both need to preempt.
  source: "KEP-4664, Design Details; upper limit of the value"
  greedy: >-
    places the system pod, with a violation, and leaves the user pod pending.
  optimal: >-
    the same.
  needs: []
  expect:
    greedy: {scheduled: 1, evictions: 1, violations: 1, fallbacks: 0}
    optimal: {scheduled: 1, evictions: 1, violations: 1, fallbacks: 0}
- name: guard-without-effect
  title: A guard without effect
  story: >-
    Value 100, guarded up to 101: every pod that could preempt this one already reaches the guard
    value.
  source: "KEP-4664, Design Details"
  greedy: >-
    evicts one pod in violation of its budget, as without the field.
  optimal: >-
    the same.
  needs: []
  expect:
    greedy: {scheduled: 1, evictions: 1, violations: 1, fallbacks: 0}
    optimal: {scheduled: 1, evictions: 1, violations: 1, fallbacks: 0}
- name: budget-hits-the-wrong-pod
  title: A budget that hits the wrong pod
  story: >-
    A budget of one disruption over three pods of priority 5, 5 and 3. Budgets are charged in order of
    importance, so the first pod counts as within the budget and the other two as violating, and
    violating pods are reprieved first.
  source: "kube-scheduler's DefaultPreemption; the accounting that KEP-4664 builds on"
  greedy: >-
    evicts a pod of priority 5.
  optimal: >-
    evicts the pod of priority 3; the budget allows that just as well.
  needs: []
  expect:
    greedy: {scheduled: 1, evictions: 1, violations: 0, fallbacks: 0}
    optimal: {scheduled: 1, evictions: 1, violations: 0, fallbacks: 0}
- name: rack-training-job
  title: A training job in one rack
  story: >-
    Four workers of one job must share a rack. Rack r1 has the emptier node but cannot hold all four; r2
    can, unless the notebook, which is first in the queue and may run anywhere, is placed there.
  source: "KEP-5732, Story 1"
  greedy: >-
    puts the notebook where it scores best and then finds no rack for the job.
  optimal: >-
    keeps r2 for the job and puts the notebook into r1.
  needs: [PodGroup]
  expect:
    greedy: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 5, evictions: 0, violations: 0, fallbacks: 0}
- name: rack-gang-dead-end
  title: A gang that blocks itself
  story: >-
    A leader of three cpu and two workers of two must share a rack; the cluster is otherwise empty. Only
    r2 has capacity for all of them: the workers on its larger node, the leader on the other one. The
    workers come first, and kube-scheduler does not backtrack.
  source: "KEP-5732, Story 1; KEP-4671 (the default algorithm for each pod, with no backtracking)"
  greedy: >-
    spreads the workers over r2, where the leader then fits nowhere, and finds r1 too small.
  optimal: >-
    puts both workers on one node and the leader on the other.
  needs: [PodGroup]
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 3, evictions: 0, violations: 0, fallbacks: 0}
- name: group-evicted-whole
  title: A gang that is evicted whole or not at all
  story: >-
    Four full nodes: three hold a training job that needs all three of its pods (disruptionMode
    PodGroup), the fourth an older batch pod of the same priority. An urgent pod needs half a node.
  source: "KEP-5710, Disruption mode; kube-scheduler 1.36, DefaultPreemption"
  greedy: >-
    evicts one pod of the job, the one that started last: an ordinary pod preempts pod by pod. The
    other two are left running for nothing, and the outcome is not admissible.
  optimal: >-
    evicts the batch pod.
  needs: [PodGroup]
  expect:
    greedy: {scheduled: 1, evictions: 1, violations: 0, fallbacks: 0}
    optimal: {scheduled: 1, evictions: 1, violations: 0, fallbacks: 0}
- name: rack-two-replicas
  title: "Two replicas of a group, two racks"
  story: >-
    One pod group of a workload, in two replicas of three pods each. Each replica keeps to one rack;
    together they would fit into neither.
  source: "KEP-5732, Workload API Changes"
  greedy: >-
    gives each replica a rack of its own.
  optimal: >-
    the same: six pods, two racks.
  needs: [PodGroup]
  expect:
    greedy: {scheduled: 6, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 6, evictions: 0, violations: 0, fallbacks: 0}
- name: rack-tightest-fit
  title: Two racks that both fit
  story: >-
    Three pods of a group fit into either rack: r1 has two nodes of four cpu, r2 one of six. Bin
    packing fills r2 to the last cpu and keeps r1 whole.
  source: "KEP-5732, Phase 3 (Placement Scoring and Selection)"
  greedy: >-
    chooses r2.
  optimal: >-
    places the group in either rack: the objective counts pods, not scores.
  needs: [PodGroup]
  expect:
    greedy: {scheduled: 3, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 3, evictions: 0, violations: 0, fallbacks: 0}
- name: rack-desired-count
  title: Two of four expected pods exist
  story: >-
    A group of the basic policy expects four pods and two exist so far. Both racks fit the two; only r2
    would also fit the others.
  source: "KEP-5732, Basic Policy Extension"
  greedy: >-
    chooses r2, where the whole group fits.
  optimal: >-
    the same.
  needs: [PodGroup]
  expect:
    greedy: {scheduled: 2, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 2, evictions: 0, violations: 0, fallbacks: 0}
- name: rack-linked-cards
  title: Interconnected accelerators
  story: >-
    Two workers share one claim for four linked cards. Fabric f1 has three free cards, fabric f2 four;
    each connects two nodes. The claim's cards must come from one fabric, and the workers follow them.
  source: "KEP-5732, Story 2"
  greedy: >-
    allocates the claim in f2 and binds both workers there.
  optimal: >-
    the same.
  needs: [PodGroup, DRA]
  expect:
    greedy: {scheduled: 2, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 2, evictions: 0, violations: 0, fallbacks: 0}
- name: rack-linked-cards-dead-end
  title: "Four linked cards, two of them taken by another gang"
  story: >-
    Fabric f1 has three cards, fabric f2 four. The gang that comes first requests two linked cards, the
    second one four. Both fit, if the first keeps to f1, but its pods prefer the larger nodes of f2.
  source: "KEP-5732, Story 2"
  greedy: >-
    gives the first gang two cards of f2, and no fabric has four left.
  optimal: >-
    gives the first gang cards of f1 and the second one all of f2.
  needs: [PodGroup, DRA]
  expect:
    greedy: {scheduled: 2, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 4, evictions: 0, violations: 0, fallbacks: 0}
- name: rack-by-pod-affinity
  title: A rack that is too small for the rest
  story: >-
    As the proposal notes, inter-pod affinity is evaluated pod by pod and does not look ahead. Four
    workers have rack-level affinity to each other, and the first of them decides for all.
  source: "KEP-5732, Alternatives (Pod Inter-Affinities)"
  greedy: >-
    puts the first worker on the largest node, in r1, where only three fit; the fourth stays pending.
  optimal: >-
    starts in r2, where all four fit.
  needs: []
  expect:
    greedy: {scheduled: 3, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 4, evictions: 0, violations: 0, fallbacks: 0}
- name: tree-two-blocks
  title: A block with one rack too few
  story: >-
    Two gangs of four need a rack each, and their parent group requires both in one block. Block A has
    one rack that is large enough, block B has two.
  source: "KEP-6012, Multi-level topology-aware scheduling, Example"
  greedy: >-
    finds no second rack in block A, abandons that block, and takes both racks of block B.
  optimal: >-
    the same: no other block holds both.
  kubeVersion: "1.37"
  needs: [PodGroup, CompositePodGroup]
  expect:
    greedy: {scheduled: 8, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 8, evictions: 0, violations: 0, fallbacks: 0}
- name: tree-cubes-in-a-superslice
  title: Shards in cubes of one superslice
  story: >-
    A training job has a shard of two pods and one of four, each in a cube, both cubes in one
    superslice. Superslice s1 has too little capacity. In s2 the larger cube is half in use and has four
    slots left, the smaller one three.
  source: "KEP-6012, User Stories, AI training on TPUs"
  greedy: >-
    gives the small shard, which comes first, the fuller cube: that is the one with four slots, and the
    large shard finds none.
  optimal: >-
    puts the small shard into the cube of three and the large one beside the running pod.
  kubeVersion: "1.37"
  needs: [PodGroup, CompositePodGroup]
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 6, evictions: 0, violations: 0, fallbacks: 0}
- name: tree-disaggregated-serving
  title: "Prefill and decode, each in racks of its own"
  story: >-
    A model server needs its frontends, two prefill groups of two and a decode group of four, each
    prefill and decode group in one rack: three levels of groups, and all of it starts together or not
    at all. Ten pods, ten slots in three racks.
  source: "KEP-6012, User Stories, Disaggregated serving under LeaderWorkerSet"
  greedy: >-
    places the frontends, which come first and have no rack constraint, on the emptiest nodes of both
    large racks. No rack of four slots is left for decoding, and no pod starts.
  optimal: >-
    keeps one large rack for decoding and shares the other between the frontends and a prefill group.
  kubeVersion: "1.37"
  needs: [PodGroup, CompositePodGroup]
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 10, evictions: 0, violations: 0, fallbacks: 0}
- name: tree-training-with-a-data-stage
  title: A data stage and a trainer
  story: >-
    Three loaders may start one by one; the trainer, a launcher and four workers, starts as a whole.
    Neither needs the other. There are six slots.
  source: "KEP-6012, User Stories, Replicated training jobs under JobSet"
  greedy: >-
    starts all three loaders and has two slots too few for the trainer.
  optimal: >-
    starts the trainer and one loader.
  kubeVersion: "1.37"
  needs: [PodGroup, CompositePodGroup]
  expect:
    greedy: {scheduled: 3, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 6, evictions: 0, violations: 0, fallbacks: 0}
- name: tree-resource-stealing
  title: A child that takes more than it needs
  story: >-
    A cache starts with two of its five pods, a model with all of its four, and neither without the
    other. There are six slots.
  source: "KEP-6012, Resource stealing under greedy evaluation"
  greedy: >-
    gives the cache, which comes first, five slots, and the model has one.
  optimal: >-
    gives the cache the two that it needs.
  kubeVersion: "1.37"
  needs: [PodGroup, CompositePodGroup]
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 6, evictions: 0, violations: 0, fallbacks: 0}
- name: tree-no-way-back
  title: Sibling groups without backtracking
  story: >-
    A scout of one cpu and two haulers, of three and of four, share two nodes of four cpu; none starts
    without the others. The haulers fill one node and leave one cpu on the other.
  source: "KEP-6012, Recursive Scheduling Cycle Execution (no backtracking)"
  greedy: >-
    places the scout first, and the smaller hauler on the empty node: nothing is left for the larger
    one.
  optimal: >-
    puts the scout beside the smaller hauler.
  kubeVersion: "1.37"
  needs: [PodGroup, CompositePodGroup]
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 3, evictions: 0, violations: 0, fallbacks: 0}
- name: tree-child-that-cannot-be-ready
  title: An incomplete child group
  story: >-
    Two of three children must be scheduled. The first one is a composite group that needs two children
    but has one; the others are complete.
  source: "KEP-6012, Inadmissible child groups"
  greedy: >-
    skips the first child and starts the others, although its pods would fit.
  optimal: >-
    the same: a group with too few children schedules no pods.
  kubeVersion: "1.37"
  needs: [PodGroup, CompositePodGroup]
  expect:
    greedy: {scheduled: 4, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 4, evictions: 0, violations: 0, fallbacks: 0}
- name: tree-makes-room-as-one
  title: A composite group that preempts as a unit
  story: >-
    A launcher of two cpu and four workers of one start together. Two nodes of four cpu hold a batch pod
    each, of three and of two; without evictions only three of the six cpu needed are free.
  source: "KEP-6012, Preemption triggering rules; KEP-5710"
  greedy: >-
    simulates evicting every victim, spreads the tree over both nodes, and finds that neither batch pod
    fits beside it there.
  optimal: >-
    evicts the larger batch pod and fills both nodes to the last cpu.
  kubeVersion: "1.37"
  needs: [PodGroup, CompositePodGroup]
  expect:
    greedy: {scheduled: 5, evictions: 2, violations: 0, fallbacks: 0}
    optimal: {scheduled: 5, evictions: 1, violations: 0, fallbacks: 0}
- name: why-four-wait
  title: Four pending workloads, four different causes
  story: >-
    Two nodes of four cpu in two racks, and a large one that is reserved for training by a taint. A
    renderer is too large for the small nodes; a job needs three pods in one rack; a pod requests two
    cards of one model, but the only two cards differ; an archive's volume is on a node that is half
    full.
  source: "written for kubestow; the worked examples of docs/explain.md"
  greedy: >-
    places none of them.
  optimal: >-
    the same: `kubestow explain --why` proves for each of them a minimal set of blocking rules.
  needs: [PodGroup, DRA, PersistentVolumeClaim]
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
- name: what-if-web
  title: A web shop loses a zone
  story: >-
    Three zones of one node each, and on each node an agent, a web server and a batch pod. A pending
    report must run in zone b, with its data. Test the loss of zone a with `kubestow what-if what-if-web
    --zone-down a`: the recreated web server may run in zone b or in zone c, and only one of the two
    leaves capacity for the report.
  source: "written for kubestow; docs/what-if.md walks through it"
  greedy: >-
    evicts a batch pod for the report, which is optimal: nothing else is pending yet.
  optimal: >-
    the same.
  needs: []
  expect:
    greedy: {scheduled: 1, evictions: 1, violations: 0, fallbacks: 0}
    optimal: {scheduled: 1, evictions: 1, violations: 0, fallbacks: 0}
- name: rebalance-gang
  title: Two moves admit a gang
  story: >-
    Four nodes of four cpu, each with a pod that takes a quarter or half of it. A training job of two
    pods needs two whole nodes; no pod has a lower priority, so it cannot preempt. The databases must
    not be disrupted. Two web servers, whose budget allows one disruption, fit on the database nodes:
    `kubestow rebalance rebalance-gang --goal admit` moves them, one after the other, and the job
    starts.
  source: "written for kubestow; docs/rebalance.md walks through it"
  greedy: >-
    leaves the job pending: it never moves pods.
  optimal: >-
    the same, unless pods may move.
  needs: [PodGroup]
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
- name: kueue-free-a-rack
  title: Two moves free a rack for a Kueue Job
  story: >-
    A suspended Job needs 16 GPUs in one rack. Two racks have 22 free GPUs between them, but inference pods
    run in both. `kubestow rebalance kueue-free-a-rack --goal admit` empties the rack that needs fewer moves.
  source: "written for kubestow; docs/gangs.md walks through it"
  greedy: >-
    leaves the Job pending.
  optimal: >-
    leaves it pending too, unless pods may move.
  needs: []
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
- name: queued-jobs
  title: Three Kueue Jobs wait, each for another reason
  story: >-
    Four suspended Jobs share 24 free GPUs. One exceeds its queue's quota, one needs a whole rack, and one
    needs more GPUs than are free. `kubestow explain queued-jobs detect --why` names the rule for a Job.
  source: "written for kubestow; docs/gangs.md walks through it"
  greedy: >-
    starts only the smallest Job.
  optimal: >-
    does the same, and proves that no other Job can start.
  needs: []
  expect:
    greedy: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 0}
- name: rebalance-half-used
  title: Three half-used nodes consolidate to one
  story: >-
    Three nodes, each less than half used; on the third one is a pod without a controller. Emptying one
    node at a time puts the first pod into the second node, which then has to stay. `kubestow rebalance
    rebalance-half-used --goal free-nodes` moves both pods to the third node and empties two.
  source: "written for kubestow; docs/rebalance.md walks through it"
  greedy: >-
    has nothing to do: no pod is pending.
  optimal: >-
    the same.
  needs: []
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
- name: drain-one-order
  title: A drain with only one valid order
  story: >-
    Two members of a database must be in different zones, and their budget allows one disruption. db-0
    in zone east may go anywhere; db-1 in zone west needs a node with an SSD, and the only other one is
    in zone north. Both of their nodes are to be drained. If db-0 is evicted first, west is taken, so it
    goes north, and db-1 fits nowhere. `kubestow drain drain-one-order east-1 west-1` moves db-1 first.
  source: "written for kubestow; docs/drain.md walks through it"
  greedy: >-
    has nothing to place: all pods run. Draining in name order fails.
  optimal: >-
    has nothing to place either.
  needs: []
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
- name: drain-no-room
  title: Three nodes, none of which can be drained
  story: >-
    Each of three nodes has 4 cpu and two web servers that request 1500m each, so 1 cpu is free on each.
    The total equals the requests on one node, but no web server fits anywhere else, and their budget
    allows one disruption. `kubestow drain drain-no-room --all-nodes --rolling 1` proves that no order
    exists: no node can be the first. With one more node, or a budget that allows two disruptions, the
    drain succeeds.
  source: "written for kubestow, after aws/eks-anywhere#5189; docs/drain.md walks through it"
  greedy: >-
    has nothing to place: all pods run.
  optimal: >-
    has nothing to place either.
  needs: []
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
- name: drain-budget
  title: A PodDisruptionBudget that blocks every drain
  story: >-
    A gateway of one replica has a budget of `minAvailable: 1`. It allows no disruption, now or ever, so
    the old nodes cannot be drained, although everything fits on the new one. `kubestow drain
    drain-budget -l pool=old` names the budget and the remedy: one replica more, or a lower
    minAvailable.
  source: "written for kubestow, after keikoproj/upgrade-manager#122; docs/drain.md walks through it"
  greedy: >-
    has nothing to place: all pods run.
  optimal: >-
    has nothing to place either.
  needs: []
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
- name: suggest-cordon
  title: A forgotten cordon
  story: >-
    Two nodes of four cpu, of which one is cordoned. On the other a web server of three cpu runs, and a
    higher-priority pod of one cpu is stuck terminating; a second web server requests two cpu and is
    pending. Uncordoning is enough; otherwise two things have to change at once, or a node is bought.
  source: "written for kubestow; docs/explain.md walks through it"
  greedy: >-
    leaves the second web server pending.
  optimal: >-
    the same: `kubestow suggest suggest-cordon web-1` lists the fixes.
  needs: []
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
- name: provision-consolidate
  title: Expensive nodes, each a third used
  story: >-
    Two large nodes and a medium one, with little on each, and a pending web server. Choose the nodes to
    buy and remove with `kubestow provision provision-consolidate --node-groups three-sizes
    --consolidate --group-label pool`: replacing both large nodes together with a medium and a small one
    is cheaper than replacing one at a time. A database without a controller keeps the medium node.
  source: "written for kubestow; docs/provision.md walks through it"
  greedy: >-
    places the web server.
  optimal: >-
    the same: nothing is bought or removed by `kubestow solve`.
  needs: []
  expect:
    greedy: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 0}
- name: provision-third-zone
  title: A web shop needs a third zone
  story: >-
    Two zones of one node each, and almost no free capacity. Six pending web servers must be spread over
    three zones, and two search pods need separate nodes in zone a. Choose new nodes with `kubestow
    provision provision-third-zone --node-groups three-sizes`: the third zone needs nodes, and a search
    pod and a web server together fill a node of four cpu. Packing the largest pod first instead fills
    small nodes with web servers and buys others for the search.
  source: "written for kubestow; docs/provision.md walks through it"
  greedy: >-
    places none of them.
  optimal: >-
    the same: nothing is bought by `kubestow solve`.
  needs: []
  expect:
    greedy: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 0, evictions: 0, violations: 0, fallbacks: 0}
- name: filters-node-rules
  title: "Four pods, each kept out by one filter"
  story: >-
    One pod needs a host port that is taken, one must avoid its own replica, one selects a cordoned
    node, and one a tainted node. A scheduler that has lost one of these filters places that pod.
  source: "written for kubestow; the rules are those of kube-scheduler's default filters"
  greedy: >-
    places only the web pod, which has no constraint.
  optimal: >-
    the same.
  needs: []
  expect:
    greedy: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 0}
- name: filters-volumes
  title: "Four pods, each kept out by its volume"
  story: >-
    The only node is in zone a, and has attached the one disk that it may. One pod needs a second disk,
    one a ReadWriteOncePod claim that is in use, and two need volumes in zone b, by label and by node
    affinity.
  source: "written for kubestow; the rules are those of kube-scheduler's volume filters"
  greedy: >-
    places only the web pod, whose file share any node can mount.
  optimal: >-
    the same.
  needs: [PersistentVolumeClaim]
  expect:
    greedy: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 1, evictions: 0, violations: 0, fallbacks: 0}
- name: scores-soft-rules
  title: "Soft constraints against the emptiest node"
  story: >-
    The emptiest node has a PreferNoSchedule taint, and the next one is in the same zone. Three replicas
    prefer to spread over the zones, one pod prefers an SSD, and one the node of its cache.
  source: "written for kubestow; the rules are those of kube-scheduler's default scores"
  greedy: >-
    places all six pods and meets every soft constraint, because those scores outweigh free resources.
  optimal: >-
    the same.
  needs: []
  expect:
    greedy: {scheduled: 6, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 6, evictions: 0, violations: 0, fallbacks: 0}
- name: scores-leave-capacity
  title: "Three scores that each leave capacity for a database"
  story: >-
    Each of three pools has two nodes, a flexible pod, and then a database that needs most of the node
    with the SSD. One score keeps the flexible pod off that node: free resources, their balance, or a
    cached image.
  source: "written for kubestow; the rules are those of kube-scheduler's default scores"
  greedy: >-
    places all six pods. Without one of the three scores, a database would stay pending.
  optimal: >-
    the same.
  needs: []
  expect:
    greedy: {scheduled: 6, evictions: 0, violations: 0, fallbacks: 0}
    optimal: {scheduled: 6, evictions: 0, violations: 0, fallbacks: 0}
