---
formatVersion: 1
kind: Suite
workLimit: 60.0
workers: 1
seed: 0
instances:
- ../snapshot.json.gz
- guard-service
