# The documentation site: `make docs` builds it into build/site, and fails on any warning.
site_name: kubestow
site_description: Optimal Kubernetes pod placement, compared with kube-scheduler
docs_dir: docs
site_dir: build/site
strict: true
use_directory_urls: false # pages can be read from a folder, without a server

theme:
  name: material
  font: false # nothing is fetched from elsewhere
  features: [navigation.tabs, navigation.indexes, navigation.top, content.code.copy, toc.follow]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default, toggle: {icon: material/weather-night, name: Dark}}
    - {media: "(prefers-color-scheme: dark)", scheme: slate, toggle: {icon: material/weather-sunny, name: Light}}

plugins:
  - search
  - mkdocs-jupyter: {execute: false, include_requirejs: false, no_input: false, theme: auto} # outputs are in the files
hooks: [docs/hooks.py]
exclude_docs: |
  *.py

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

markdown_extensions:
  - admonition
  - attr_list
  - def_list
  - tables
  - toc: {permalink: true}
  - pymdownx.highlight
  - pymdownx.superfences

nav:
  - index.md
  - Guides:
      - install.md
      - Walk-throughs:
          - walkthrough-operator.md
          - walkthrough-research.md
          - walkthrough-scheduler.md
      - keps.md
      - output.md
      - conditional.md
      - troubleshooting.md
      - Load a cluster:
          - input.md
          - live.md
          - gangs.md
          - workload-kinds.md
      - Diagnose pending pods:
          - explain.md
          - why.md
          - suggest.md
          - quotas.md
      - Plan capacity:
          - fit.md
          - what-if.md
          - provision.md
          - node-pools.md
          - consolidate.md
      - Move pods:
          - drain.md
          - rebalance.md
          - check.md
          - apply.md
      - Report and monitor:
          - report.md
          - exporter.md
      - Run experiments:
          - studies.md
          - five-constraints.md
          - schedulers.md
          - regress.md
          - simulate.md
          - openb.md
      - Python:
          - python.md
          - extend.md
          - tutorials/first-round.ipynb
          - tutorials/model.ipynb
          - tutorials/fragmentation.ipynb
  - Concepts:
      - model.md
      - time-limits.md
      - preferences.md
      - constraints.md
      - lifecycle.md
      - algorithms.md
      - proof.md
      - certificates.md
      - limitations.md
  - Reference:
      - glossary.md
      - reference/commands.md
      - reference/python.md
      - reference/plugin-inputs.md
      - reference/workload-kind-fields.md
      - reference/study-format.md
      - reference/scenario-format.md
      - reference/measures.md
      - reference/formats.md
      - reference/facts.md
      - reference/certificate-format.md
      - reference/schemas.md
      - releases.md
      - reference/release-tables.md
      - reference/support.md
      - reference/plugins.md
      - reference/groups.md
      - reference/batch-systems.md
      - reference/dra.md
      - reference/queue.md
      - reference/deviations.md
      - reference/generators.md
      - benchmarks.md
      - CHANGELOG.md
  - Development:
      - CONTRIBUTING.md
      - architecture.md
      - self-checks.md
      - dependencies.md
      - SECURITY.md
