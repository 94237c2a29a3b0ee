"""A platform for LLM serving and training, on which all work shares the same GPU nodes.

Racks are homogeneous, in three unequal zones. Running and pending pods request about 72 + 42 % of the GPUs,
and 88 + 47 % of the CPUs.

    priority  work                         constraints
    10000     gateways                     zone spread with minDomains, PDBs
     1000     model servers, KV caches     the same, guarded; GPUs and a NIC share, shares or MIG; rack gangs
      500     training and fine-tuning     rack gangs that are evicted whole; guarded PDBs
      100     staging servers, notebooks   GPU shares or MIG; guarded PDBs
        0     offline inference            GPUs, shares or CPUs alone; some PDBs
"""
