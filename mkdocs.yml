# The documentation site: `make docs` builds it into build/site, and refuses whatever MkDocs warns of.
site_name: kubestow
site_description: Provably best scheduling rounds for Kubernetes, beside kube-scheduler's own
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
  - Start here:
      - for/platform-engineers.md
      - for/scheduler-developers.md
      - for/researchers.md
      - tutorials/first-round.ipynb
      - tutorials/many-rounds.ipynb
  - Concepts:
      - model.md
      - objectives.md
      - proof.md
      - certificates.md
      - groups.md
      - dra.md
      - queue.md
      - plugins.md
      - releases.md
      - deviations.md
  - Constraint families:
      - families/index.md
      - families/node-selection.md
      - families/resources.md
      - families/host-ports.md
      - families/topology-spread.md
      - families/inter-pod-affinity.md
      - families/volumes.md
      - families/devices.md
      - families/pod-groups.md
      - families/groups-of-groups.md
      - families/preemption.md
      - families/fallback.md
      - families/preferences.md
  - Tasks:
      - input.md
      - live.md
      - output.md
      - explain.md
      - why.md
      - fit.md
      - suggest.md
      - changes.md
      - lifecycle.md
      - what-if.md
      - provision.md
      - Karpenter NodePools: node-pools.md
      - Kueue, Volcano and KAI: gangs.md
      - Free a rack: free-a-rack.md
      - consolidate.md
      - drain.md
      - rebalance.md
      - apply.md
      - python.md
      - report.md
      - exporter.md
      - simulate.md
      - schedulers.md
      - studies.md
      - generators.md
      - regress.md
      - openb.md
  - Reference:
      - reference/commands.md
      - reference/schemas.md
      - benchmarks.md
      - dependencies.md
      - architecture.md
      - CONTRIBUTING.md
      - CHANGELOG.md
      - SECURITY.md
