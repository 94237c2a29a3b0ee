"""The model of a node's devices that local search, patterns and bounds share.

It is derived from the ResourceSlices and ResourceClaims, and knows no driver. `model` is the entry point.

- A *meter* is a quantity of one node that allocations use up: a capacity of a shared device, a counter of
  partitionable devices, or the number of some interchangeable exclusive devices.
- A *part* is some requests of a claim that can be served independently of the others (`parts`). A pod's
  *shape* lists its parts.
- An *option* is one way to serve a part, and so an amount of each of a few meters.
- A *layout* is the meters and options of the nodes whose devices no pending request tells apart (`layouts`).
- A *card* is a set of meters that options connect: a GPU with its partitions or capacities, or the devices
  under one PCIe root (`cards`).
- A *total* adds up similar meters over a node, and is an ordinary capacity dimension (`totals`).

Some pods fit a node's devices if each of their parts has an option, such that no meter is exceeded.
"""
