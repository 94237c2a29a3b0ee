apiVersion: batch/v1
kind: Job
metadata: {name: job, namespace: default}
spec:
  completionMode: Indexed
  parallelism: 2
  template:
    metadata: {labels: {app: web}}
    spec:
      containers: [{name: main, resources: {requests: {cpu: 1}}}]
