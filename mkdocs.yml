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
  - Core:
      - install.md
      - Solve a round:
          - walkthrough-operator.md
          - keps.md
          - input.md
          - live.md
          - output.md
      - Study schedulers:
          - walkthrough-research.md
          - five-constraints.md
          - studies.md
      - Catch regressions:
          - walkthrough-scheduler.md
          - regress.md
          - schedulers.md
      - Python:
          - python.md
          - tutorials/first-round.ipynb
          - tutorials/model.ipynb
      - How it works:
          - model.md
          - constraints.md
          - algorithms.md
          - proof.md
          - time-limits.md
          - preferences.md
      - benchmarks.md
      - limitations.md
  - Extras:
      - explain.md
      - provision.md
      - what-if.md
      - Move pods:
          - drain.md
          - rebalance.md
          - apply.md
          - lifecycle.md
      - gangs.md
      - report.md
      - simulate.md
      - extend.md
      - tutorials/fragmentation.ipynb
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
      - CHANGELOG.md
  - Contributors:
      - CONTRIBUTING.md
      - architecture.md
      - self-checks.md
      - dependencies.md
      - SECURITY.md
