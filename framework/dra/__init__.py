"""Dynamic resource allocation (DRA): choosing devices for ResourceClaims.

The modules are `inventory` (slices, pools, node access), `cel` and `selection` (device selectors), `claims`
(requests), `search` (the allocator), `state` (current usage), `allocation` (results), and `checker`, which
validates results independently of the allocator.

Sources: KEP-4381, KEP-4815, KEP-4816, KEP-5004, KEP-5018, KEP-5055, KEP-5075;
k8s.io/dynamic-resource-allocation/structured at 1.34.1.
"""
