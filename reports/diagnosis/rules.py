"""The words for each rule of a `Fact`.

Each rule has a sentence and a remedy; either may be empty, and both suit any number of pods.
A remedy is never tried, and is printed as something to check. Changes that `suggest` can try belong there.
The fields are the fact's `values`, and:

- `objects`: the first few of its objects, and `quoted`: the first one, for a shell.
- `are`, `do`: these verbs, in the number of its objects.
- `some`: "one or more of " if it has several objects, which may be those of several pods.
- `pdbs`: its objects as PDBs, in the same way.
- `scope`: the pods' eligible nodes, as a plural noun.
- `also`: the sentences of its further facts. Without this field, they follow the sentence.
"""

from typing import Final

from ...framework.definitions.rights import RIGHTS
from ...models.fact_rules import FactRule
from ...models.kubernetes.annotations import IS_DEFAULT_CLASS, SELECTED_NODE

_Words = dict[FactRule, tuple[str, str]]

_LOSES_DATA: Final = "recreate the PersistentVolumeClaim, which loses its data"
_CREATE_VOLUME: Final = "create a matching PersistentVolume, or use a StorageClass that has a provisioner"
_EXPAND: Final = "apply the claim first, or use --expand (expand=True in Python) to bind it"
_UNSELECT: Final = f"remove the claim's annotation {SELECTED_NODE}"
_RELABEL: Final = "kubectl label --overwrite node {node} {label}"
EXCLUDES: Final = "excludes all {scope} that have free capacity"
ONE_OBSTACLE: Final = "is one obstacle on {scope}"
"""It replaces `EXCLUDES` before a further cause, since no node may have free capacity then."""
_NO_FALLBACK: Final = "the fallback criterion NodeProvisioningFailed is not met"

_SCOPES: Final[_Words] = {
    "any-node": ("eligible nodes", ""),
    "selected-nodes": ("nodes with {selector}", ""),
    "named-nodes": ("nodes selected by name", ""),
    "volume-zone": ("eligible nodes in the volumes' zone ({location})", ""),
    "volume-nodes": ("nodes that hold the local volumes", ""),
    "free-volume-nodes": ("eligible nodes with a free volume for each claim", ""),
    "claim-nodes": ("nodes that reach the shared ResourceClaim {claim} ({location})", ""),
    "allowed-nodes": ("{scope} allowed by {constraint}", ""),
}
_BEFORE_ANY_NODE: Final[_Words] = {
    "queue": ("{reason}", ""),
    "no-flavor": ("{reason}", ""),
    "gate": ("held by scheduling gate {gates}", "inspect the controller that set the gate, or remove it"),
    "own-gate": ("held by scheduling gate {gates}", ""),
    "scheduler-name": (
        "no scheduler profile matches schedulerName {scheduler}",
        "correct schedulerName, or pass --scheduler-profile if that scheduler runs",
    ),
    "short-group": (
        "pod group {objects} is not tried: it needs {needed} pods, and has {existing}",
        "create the other members",
    ),
    "shrunk-group": ("pod group {objects} is not tried: it needs {needed} pods, and has {existing} left", ""),
    "succeeded-members": ("{objects} {are} in phase Succeeded and no longer counted", ""),
    "untried-group": (
        "pod group {objects} is not tried: {reason}",
        "create the group and all the members that it needs",
    ),
    "quota": ("over quota: {quota}", ""),
    "message": ("{objects}", ""),
    "absent": (
        "{type} {objects} {do} not exist",
        "create the missing object or correct its name; if the cluster has it, add it to the input",
    ),
    "own-claim": (
        "",
        "if the pod's controller created the claim, delete the pod instead to get an empty one",
    ),
    "ephemeral-claim": (
        "the ephemeral volume controller has not created {type} {objects}",
        "inspect the pod's events; if the cluster has the claim, add it to the input",
    ),
    "deleted-claim": (
        "{type} {objects} {are} being deleted",
        "delete the pods that use the claim, so that it can go, and then create it again",
    ),
    "device-request": ("{also}", "correct the request, or check the driver's ResourceSlices"),
    "empty-device-class": ("no ResourceSlice has a device that matches DeviceClass {device_class}", ""),
    "selector-error": ("the selector {selector} fails on the devices of class {device_class}: {message}", ""),
    "device-selector": ("no device of class {device_class} matches the selector {selector}", ""),
}
_NODES: Final[_Words] = {
    "no-nodes": ("the cluster has no nodes", ""),
    "recorded": ("the input has no Nodes, but the scheduler reported: {message}", ""),
    "recorded-shortage": ("the request is {objects}", "request less than {objects}, or add a node"),
    "recorded-selector": (
        "a node with {selector} is required",
        "provide a node with these labels, or change that rule",
    ),
    "recorded-claims": (
        "the claim {objects} is required",
        "inspect its StorageClass and `kubectl describe pvc`",
    ),
    "recorded-unbound": (
        "the claim {objects} waits for a volume, not for a node",
        "if `kubectl get pvc` shows no StorageClass, make one the default or create a matching "
        "PersistentVolume; otherwise check that class and its provisioner",
    ),
    "recorded-taint": ("", "if a tainted or cordoned node is the intended one, tolerate it or uncordon it"),
    "no-other-node": ("no other node is left", ""),
    "no-other-worker": ("no other worker is left, and {also}", ""),
    "absent-node": ("the node selected by name does not exist", ""),
    "own-node": ("only the current node is eligible", ""),
    "node-name": ("the node is selected by name", ""),
    "selector": ("no node matches {selector}", ""),
    "selector-elsewhere": ("no other node matches {selector}", ""),
    "selector-and-volumes": ("no node that reaches the volumes matches {selector}", ""),
    "selector-and-volumes-elsewhere": ("no other node that reaches the volumes matches {selector}", ""),
    "absent-host": ("", "bring that node back, or delete or edit the workload if it is gone for good"),
    "selected-label": ("node {node} seems to be meant, but {also}", "select it by a label that it has"),
    "other-value": ("", "inspect the value of {key}: the nodes have {objects}"),
    "absent-label": ("", "label the intended node: kubectl label node NODE {labels}"),
    "imposed-label": (
        "{origin} requires the label {label}, which no node has",
        "label the nodes, or correct {origin}",
    ),
    "absent-topology": (
        "no node has the label {key}, which the {constraint} requires",
        "label the nodes with {key}, or correct the topologyKey",
    ),
    "unlabelled-nodes": (
        "no otherwise suitable node has the label {key}, which the {constraint} requires",
        "label these nodes with {key}",
    ),
    "partly-labelled": ("{objects} {do} not have that label", "label {objects} with {key}"),
    "cordoned": ("all {scope} are cordoned", ""),
    "unavailable": ("none of the {scope} is available: {also}", ""),
    "would-fit": ("there is free capacity, but {also}", ""),
    "lost-nodes": ("capacity is missing because {also}", ""),
    "node-issue": ("{objects} {are} {state}", "{repair}"),
    "excluded-agent": ("", "if the node needs DaemonSet {objects}, let that tolerate {taint}"),
    "bootstrap": (
        "",
        "if the workload sets up the node or its network, the node waits for it: let it tolerate {taints}",
    ),
    "fargate": (
        "all {scope} belong to Fargate, which runs only pods that matched a profile when created",
        "create a Fargate profile that selects the pods and then recreate them, or add EC2 nodes",
    ),
    "taint": ("taints such as {taint} exclude all {scope}", "tolerate it, if the pods can run on such nodes"),
    "no-worker": ("", "add a worker, or remove the taint so that the control plane runs pods"),
}
_VOLUMES: Final[_Words] = {
    "empty-zone": (
        "the volumes are in {location}, which has no nodes",
        f"add a node there, or {_LOSES_DATA}",
    ),
    "absent-volume-node": (
        "the local volumes are on nodes that do not exist: {objects}",
        f"add a node there, or {_LOSES_DATA}, with a new PersistentVolume if its class has no provisioner",
    ),
    "volume-hostname": (
        "the volumes require {label}; that node exists, but {also}",
        "keep the data: set the PersistentVolume to Retain, and recreate it with the node's label; or, "
        f"until its kubelet restarts: {_RELABEL}",
    ),
    "volume-label": (
        "the volumes require {label}; node {node} is there, but {also}",
        f"make sure that the volumes' driver runs on that node, or: {_RELABEL}",
    ),
    "no-value": ("lacks that label", ""),
    "similar-label": ("lacks that label, and has {objects}", ""),
    "actual-value": ("its label has the value {objects}", ""),
    "local-volume": (
        "the local volumes ({objects}) are on {location}",
        "stop the pod until its node returns, or recreate the claim, which loses its data",
    ),
    "last-in-zone": (
        "the volumes ({objects}) are in {location}, which has no other node",
        "add a node in {location}",
    ),
    "zone-conflict": (
        "no node that reaches the volumes matches {selector}: the volumes are in {location}",
        "add such a node there, or recreate the claim, which loses its data",
    ),
    "immediate-class": (
        "StorageClass {objects} chose the zone without regard to the pod (Immediate)",
        "give a new claim a class that has volumeBindingMode: WaitForFirstConsumer",
    ),
    "separate-volumes": (
        "no node reaches all the volumes: {locations}",
        "recreate one of the claims beside the other's volume, and copy its data",
    ),
    "filter": ("{message}: {objects}", ""),
    "unbound-claim": ("{message}: {objects} ({also})", ""),
    "no-provisioner": ("StorageClass {objects} has no provisioner and no free volume", _CREATE_VOLUME),
    "empty-class": (
        "an empty storageClassName turns provisioning off, and no volume without a class is free",
        _CREATE_VOLUME,
    ),
    "no-classes": (
        "no storageClassName, and no default StorageClass exists",
        "install a provisioner with a default StorageClass; if the cluster has one, add it to the input",
    ),
    "no-default-class": (
        "no storageClassName, and no StorageClass is the default",
        "make a class the default: "
        f"kubectl annotate --overwrite storageclass {{quoted}} {IS_DEFAULT_CLASS}=true",
    ),
    "released-volume": (
        "PersistentVolume {objects} is Released: its claimRef names a deleted claim",
        "clear the claimRef to use the volume again, with its old data: "
        """kubectl patch pv {quoted} -p '{{"spec":{{"claimRef":null}}}}'""",
    ),
    "claimed-volume": (
        "PersistentVolume {objects} belongs to claim {claim}",
        "recreate the claim for another volume, or let the pod use that claim",
    ),
    "volume-mismatch": ("PersistentVolume {objects} {difference}", "correct the claim or the volume"),
    "volume-class": (
        "PersistentVolume {objects} has another storageClassName",
        "give the claim and the volume the same class",
    ),
    "volume-elsewhere": ("its volume {objects} is on {location}", "let the pod run there"),
    "volumes-taken": (
        "the free volumes, such as {objects} on {location}, go to other claims or are on other nodes",
        "create a matching PersistentVolume on a node that suits the pod",
    ),
    "no-matching-volume": ("no free volume matches: {objects} {difference}", _CREATE_VOLUME),
    "used-volume": ("PersistentVolume {objects} would match, but belongs to claim {claim}", ""),
    "volume-location": ("the volumes are on {location}", ""),
    "not-bound-yet": (
        "PersistentVolume {objects} matches, but is not bound yet",
        "inspect the events in `kubectl describe pvc`",
    ),
    "unsubmitted-binding": ("PersistentVolume {objects} matches, but is not bound yet", _EXPAND),
    "unsubmitted-claim": ("StorageClass {objects} provisions its volume once it is applied", _EXPAND),
    "claim-selector": ("provisioners reject a claim with a selector", "remove the claim's selector"),
    "silent-provisioner": (
        "the provisioner of StorageClass {objects} has not created its volume",
        "make sure that {provisioner} runs, and read the events in `kubectl describe pvc`",
    ),
    "selected-node": ("its volume is being provisioned for node {objects}, which cannot take it", _UNSELECT),
    "absent-selected-node": (
        "its volume is being provisioned for node {objects}, which does not exist",
        _UNSELECT,
    ),
    "storage-capacity": (
        "the driver of StorageClass {objects} reports too little free storage",
        "request less storage, or add some",
    ),
    "no-storage-capacity": (
        "StorageClass {objects} needs reported capacity, but the input has no CSIStorageCapacity for it",
        "if the cluster has some, add them to the input; otherwise see whether the driver is registered",
    ),
    "allowed-topologies": (
        "the allowedTopologies of StorageClass {objects} exclude the nodes",
        "add a node in an allowed topology, or use another class",
    ),
}
_CAPACITY: Final[_Words] = {
    "unhealthy-devices": (
        "unhealthy devices: the allocatable {resource} of {objects} is below capacity",
        "inspect the devices and the log of their device plugin",
    ),
    "not-offered": ("none of the {scope} offers {resource}", ""),
    "no-local-storage": (
        "",
        "remove that request and limit, or enable the kubelet's localStorageCapacityIsolation",
    ),
    "no-huge-pages": ("", "reserve huge pages of that size on a node, and restart its kubelet"),
    "no-allocatable": ("", "inspect the Nodes' status.allocatable"),
    "no-device-plugin": (
        "",
        "inspect the resource's name and its device plugin, which must run on the nodes with such devices, "
        "tolerate their taints and find their driver; or add such a node",
    ),
    "oversized": ("more {resource} is requested than any of the {scope} has", ""),
    "split-request": (
        "that is summed over a pod's containers",
        "request {resource} in fewer containers, which do not share it, or add a node with more",
    ),
    "shortage": ("not enough free {resource} on {scope}", ""),
    "mixed-shortage": ("none of the {scope} has enough free {resource} at once", ""),
    "pod-limit": (
        "",
        "raise the kubelet's maxPods, if the pod network has addresses for more, or remove pods",
    ),
    "too-small": ("{objects} {are} too small for that {resource} request, even if empty", ""),
    "small-node": ("", "enlarge the node, or {controller}"),
    "full-node": ("", "lower the requests of the pods there, enlarge the node, or {controller}"),
    "devices": ("too few usable devices on {scope} for {objects}", ""),
    "device-constraint": (
        "the free devices do not satisfy {constraint} of ResourceClaim {objects}",
        "compare that attribute in the ResourceSlices, or drop the constraint",
    ),
    "guarded": (
        "preemption would violate {pdbs}, which only priority {priority} or more may violate (a guard)",
        "use a priority of {priority} or more, or let the PDB allow more disruptions",
    ),
    "default-limit": (
        "fits only if {pdbs} {are} violated further than by kube-scheduler",
        "let the PDB allow more disruptions, or accept that with --disruption any",
    ),
    "protected-pod": (
        "fits only if {some}the protected {objects} {are} evicted",
        "stop or move such a pod yourself, or accept its loss with --disruption any",
    ),
    "violation-limit": (
        "preemption would violate {pdbs}, beyond --max-violations {count}",
        "raise that limit, or let the PDB allow more disruptions",
    ),
    "eviction-limit": ("can fit by a preemption, beyond --max-evictions {count}", "raise that limit"),
    "queue-policy": (
        "a preemption would help, but {subject} allows it only with {constraint}",
        "change spec.preemption of {subject} accordingly",
    ),
    "fragmented": ("the free capacity is fragmented: other nodes have enough for {objects}", ""),
    "claim-elsewhere": (
        "the shared ResourceClaim {claim} is allocated on {location}, and no eligible node reaches it",
        "stop the claim's other users, so that it is allocated again, or give each pod a claim of its own",
    ),
    "tainted-device": (
        "device {objects} {are} tainted with {taint} by {origin}",
        "repair the device and remove the taint, or let the request tolerate it",
    ),
    "idle-claim": (
        "matching devices are held by ResourceClaim {objects}, for no running pod of the input",
        "delete the claim if it is left over",
    ),
    "shareable-claim": (
        "matching devices are held by the standalone ResourceClaim {objects}",
        "if the pods can share them, name that claim in resourceClaimName instead of requesting more",
    ),
    "used-claim": ("matching devices are held by ResourceClaim {objects}", ""),
    "no-slices": (
        "{objects} {do} not publish devices of {origin}",
        "inspect the driver if it should run there",
    ),
    "broken-pool": ("device pool {objects} is faulty: {reason}", "read the log of its driver"),
    "idle-resource": (
        "{existing} {resource} idle on {objects}",
        "request that resource, if it suits the pods",
    ),
    "idle-devices": ("devices that match a request are unallocated on {objects}", ""),
    "other-devices": ("devices of the same driver that match no request are idle on {objects}", ""),
    "conflict": ("no placement satisfies: {constraint}", ""),
    "further-cause": ("another obstacle remains without it: {also}", ""),
    "after-preemption": ("after a preemption, {also}", ""),
    "may-evict": ("", "with --evict, more may fit by preemption"),
}
_OTHER_PODS: Final[_Words] = {
    "spread": (f"topology spread over {{subject}} {EXCLUDES}", ""),
    "min-domains": (
        f"topology spread over {{subject}} (minDomains {{minDomains}}, but {{domains}} eligible) {EXCLUDES}",
        "add an eligible node in a new domain of {subject}",
    ),
    "fallback-timeout": (
        _NO_FALLBACK,
        "wait until the pods have been unschedulable for {seconds} s (nodeProvisioningTimeout)",
    ),
    "fallback-provisioning": (_NO_FALLBACK, "wait for the node that the autoscaler is provisioning"),
    "fallback-unreported": (
        _NO_FALLBACK,
        "set nodeProvisioningTimeout, as no autoscaler has reported on the pods",
    ),
    "fallback-preemption": (
        "the fallback criterion PreemptionFailed is not met",
        "wait until kube-scheduler has rejected the pods without nominating a node",
    ),
    "anti-affinity": (f"pod anti-affinity over {{subject}} {EXCLUDES}", ""),
    "affinity": (f"pod affinity to pods {{selector}} over {{subject}} {EXCLUDES}", ""),
    "host-port": (f"{{subject}}, which is in use, {EXCLUDES}", ""),
    "own-replica": ("", "run no more replicas than there are nodes for them"),
    "other-revision": (
        "the pod in the way belongs to another revision of the same workload",
        "",
    ),
    "broad-selector": (
        "its labelSelector also matches another workload, {objects}",
        "if the rule is meant only for replicas, narrow the selector in each workload that has it",
    ),
    "further-node": ("", "or add a node"),  # only in stored answers
    "taken-port": (
        "",
        "change or drop the host port, or free it if its users, such as {objects}, do not need it",
    ),
    "service-port": (
        "",
        "change the port of the LoadBalancer Service, or take it from its users, such as {objects}",
    ),
    "volume-limit": (f"the limit on attached volumes of {{subject}} {EXCLUDES}", ""),
    "absent-driver": (f"the missing CSI driver {{subject}} {EXCLUDES}", ""),
    "volume-in-use": (f"a volume in use by another pod ({{subject}}) {EXCLUDES}", ""),
    "queue-quota": (f"the queue's quota {EXCLUDES}", ""),
    "other-filter": (f"the filter {{subject}} {EXCLUDES}", ""),
    "moved-spread": (f"topology spread {EXCLUDES}", ""),
    "shared-volume": (f"a shared ReadWriteOnce volume {EXCLUDES}", ""),
    "nominated": (
        "nominated to {node}, and waiting for terminating pods there: {objects}",
        "",
    ),
    "overdue": (
        "{objects} {are} stuck in Terminating, past the grace period or on a node that is down",
        "inspect the finalizers and the kubelet of {node}; a force-deleted pod may keep running",
    ),
    "reserved": ("the nodes that fit are reserved for nominated pods: {objects}", ""),
    "gang": ("each member fits alone, but pod group {objects} does not fit as a whole", ""),
    "gang-topology": (
        "pod group {objects} does not fit in one {key}, as its topology constraint requires",
        "",
    ),
    "gang-devices": (
        "pod group {objects} does not fit on the nodes that reach its ResourceClaim {claim}",
        "",
    ),
    "gang-claim": ("the shared ResourceClaim {claim} ties its users to one place, here {location}", ""),
    "unused": ("this plan leaves enough free capacity unused", ""),
    "order": ("can fit, but not in kube-scheduler's order", ""),
    "extra-right": ("can fit by a preemption, but kube-scheduler does not {right}", ""),
}
_CROWDED: Final = "share one {key} despite their preferred anti-affinity, which this goal does not count"
_PLANS: Final[_Words] = {
    "cannot-move": ("{objects} cannot move: {also}", ""),
    "left-over": ("{objects} would be left over: {also}", ""),
    "emptiest-domain": ("cannot move to {domain}, which has the fewest: {also}", ""),
    "crowded": (
        _CROWDED,
        "evict one of them; kube-scheduler prefers a domain with fewer for its replacement",
    ),
    "crowded-and-blocked": (f"{_CROWDED}; elsewhere: {{also}}", ""),
    "repair": ("{also}", ""),
    "larger-node": ("", "lower the request, or add a larger node"),
}
RULES: Final = _SCOPES | _BEFORE_ANY_NODE | _NODES | _VOLUMES | _CAPACITY | _OTHER_PODS | _PLANS
"""The sentence and the remedy of each rule."""

SPECIAL_VALUES: Final[dict[tuple[str, str | int], str]] = {
    ("selector", ""): "the node affinity",
    ("taint", ""): "a cordon",
    ("location", ""): "any node",
    ("resource", "pods"): "pod slots",
    ("controller", "DaemonSet"): "keep the DaemonSet off it",
    ("controller", ""): "select another node",
    **{("right", name): right.action for name, right in RIGHTS.items()},
}
"""The words for the values that are not shown as they are, by field and value."""
