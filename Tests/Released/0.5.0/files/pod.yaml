apiVersion: apps/v1
kind: Deployment
metadata: {name: pod}
spec:
  selector: {matchLabels: {app: pod}}
  template:
    metadata: {labels: {app: pod}}
    spec:
      initContainers:
        - {name: prepare, image: "example/job:1", command: [exit, "0"]}
      containers:
        - name: main
          image: example/web:1
          readinessProbe: {exec: {command: ["true"]}, periodSeconds: 1}
          livenessProbe: {exec: {command: ["true"]}}
        - {name: sidecar, image: "example/agent:1"}
