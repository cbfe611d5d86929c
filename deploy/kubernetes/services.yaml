# For the nodes: a name for each pod. They need the names to become ready.
apiVersion: v1
kind: Service
metadata:
  name: orleanskv
  labels:
    app.kubernetes.io/name: orleanskv
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: orleanskv
  ports:
    - name: http
      port: 3000
    - name: peer
      port: 3100
    - name: silo
      port: 3200
    - name: gateway
      port: 3300
---
# For clients: any node that serves.
apiVersion: v1
kind: Service
metadata:
  name: orleanskv-clients
  labels:
    app.kubernetes.io/name: orleanskv
spec:
  # The cursors and loaded scripts of a Redis client belong to one node, so all its connections must go there.
  sessionAffinity: ClientIP
  sessionAffinityConfig:
    clientIP:
      timeoutSeconds: 86400
  selector:
    app.kubernetes.io/name: orleanskv
  ports:
    - name: http
      port: 3000
    - name: redis # if the nodes have that port (deploy/README.md)
      port: 6379
