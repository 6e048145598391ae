apiVersion: apps/v1
kind: Deployment
metadata: {name: kube}
spec:
  selector: {matchLabels: {app: kube}}
  template:
    metadata: {labels: {app: kube}}
    spec:
      containers:
        - {name: kube, image: "@IMAGE@"}
