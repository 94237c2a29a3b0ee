"""Healthy clusters with a gang, claims and PDBs, and ways to break one object of them.

Each workload has a pool of nodes without spare capacity, so that every fault matters.
"""

import random

from support.builders import devices
from support.builders.core import budget, cluster, group, node, pod

UNREACHABLE = "node.kubernetes.io/unreachable"


class Site:
    """A cluster's objects by name. Each fault changes one, and returns the words that must be reported."""

    def __init__(self, seed):
        self.rng = rng = random.Random(seed)
        self.objects = {"class": devices.device_class()}
        self.rack, self.web = self._gang(rng.randint(2, 4)), self._service(rng.randint(2, 4))
        self.host = self._shared_claim()

    def snapshot(self):
        objects = self.rng.sample(list(self.objects.values()), len(self.objects))
        return cluster(*objects, gates="DRADeviceTaints=true")

    def _nodes(self, pool, number, **labels):
        names = [f"{pool}{labels.get('rack', '')}-{k}" for k in self.rng.sample(range(10, 100), number)]
        for name in names:
            self.objects[name] = node(name).label(pool=pool, **labels)
            if pool != "web":
                self.objects[f"slice {name}"] = devices.slice_on(name, devices.gpu("card"))
        return names

    def _gang(self, size):
        large, small = self.rng.sample("ab", 2)
        self._nodes("train", size - 1, rack=small)
        self.objects["group"] = group("job", "rack", gang=size)
        for k in range(size):
            self.objects[f"card-{k}"] = devices.claim(f"card-{k}", devices.request("gpu"))
            member = devices.pod_with_claims(f"job-{k}", f"card-{k}").member("job")
            self.objects[f"job-{k}"] = member.req(cpu="2").select(pool="train")
        return self._nodes("train", size, rack=large)

    def _service(self, size):
        names = self._nodes("web", size + 1)
        for k, name in enumerate(names):
            replica = (
                pod(f"shop-{k}").label(app="shop").owned("ReplicaSet/shop").req(cpu="3").select(pool="web")
            )
            self.objects[f"shop-{k}"] = replica.on(name) if k < size else replica
        self.objects["budget"] = budget("shop-pdb", app="shop", allowed=1)
        return names

    def _shared_claim(self):
        host = self._nodes("infer", self.rng.randint(2, 3))[0]
        self.objects["model"] = allocated("model", host, users=["serve-0"])
        first, second = (devices.pod_with_claims(f"serve-{k}", "model").req(cpu="1") for k in range(2))
        self.objects |= {"serve-0": first.on(host), "serve-1": second}
        return host

    def change(self, name, edit):
        self.objects[name] = edit(self.objects[name])
        return [name]

    def add(self, name, item):
        self.objects[name] = item
        return [name]


def allocated(name, host, users):
    return devices.claim(name, devices.request("gpu"), has=[("gpu", host, "card")], at=host, users=users)


def dead(site, name):
    return [*site.change(name, lambda item: item.taint(UNREACHABLE)), "unreachable"]


def dead_and_full(site, name):
    site.add("old", pod("old").req(cpu="3").on(name).terminating(minutes_ago=60))
    return dead(site, name)


def cordoned(site, name):
    return [*site.change(name, lambda item: item.cordoned()), "cordoned"]


def tainted(site, name):
    return [*site.change(name, lambda item: item.taint("repairs")), "repairs"]


def shrunk(site, name):
    return [*site.change(name, lambda item: item.offer(cpu="1500m")), "cpu"]


def occupied(site, name):
    return [name, "cpu", *site.add("hog", pod("hog").req(cpu="2500m").on(name))]


def device_taken(site, name):
    site.add("its-card", allocated("its-card", name, users=["notebook"]))
    return [name, *site.add("notebook", devices.pod_with_claims("notebook", "its-card").on(name))]


def claim_left_over(site, name):
    return site.add("forgotten", allocated("forgotten", name, users=["deleted"]))


def device_tainted(site, name):
    return [name, *site.add("overheated", devices.taint_rule("overheated", "hot", pool=name))]


def driver_gone(site, name):
    del site.objects[f"slice {name}"]
    return [f"{name} does not publish"]


def slice_missing(site, name):
    site.objects[f"slice {name}"] = devices.slice_on(name, devices.gpu("card"), of=2)
    return [f"{name} is faulty"]


def member_missing(site, _):
    del site.objects["job-1"]
    return ["pod group default/job"]


def claim_missing(site, _):
    del site.objects["card-1"]
    return ["default/card-1"]


def member_oversized(site, _):
    return [*site.change("job-1", lambda item: item.req(cpu="20")), "20 cpu"]


def budget_violated(site, _):
    site.add("urgent", pod("urgent").req(cpu="3").priority(9).select(pool="web").times(3))
    return ["default/shop-pdb", "default/urgent"]


NODE_FAULTS = (dead, dead_and_full, cordoned, tainted, shrunk, occupied)
DEVICE_FAULTS = (device_taken, claim_left_over, device_tainted, driver_gone, slice_missing)
OTHER_FAULTS = (member_missing, claim_missing, member_oversized, budget_violated)
