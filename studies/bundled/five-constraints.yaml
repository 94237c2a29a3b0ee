# What does each of five scheduling rules cost kube-scheduler, as load rises? See docs/five-constraints.md.
name: five-constraints
instances:
  - generate: five-constraints
    seeds: 20
    with:
      rule: [none, skew, min-domains, rack, sharing, pdb]
      load: [0.9, 1.1, 1.3]
control: {rule: none}
variants:
  - {name: full-rights, rights: full}
  - {name: same-rights, rights: kube-scheduler}
workLimit: 1
