# A drain takes one node at a time, which leaves a majority of three or more.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: orleanskv
  labels:
    app.kubernetes.io/name: orleanskv
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: orleanskv
