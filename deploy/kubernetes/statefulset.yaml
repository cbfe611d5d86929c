apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: orleanskv
  labels:
    app.kubernetes.io/name: orleanskv
spec:
  serviceName: orleanskv
  replicas: 3 # as many as cluster.json names; 'kv node' decides which of them vote
  podManagementPolicy: Parallel # a node is ready only with a majority, at the first start only with all nodes
  # update.sh restarts the pods: Kubernetes would take one while another is down, or has not caught up.
  updateStrategy:
    type: OnDelete
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels:
      app.kubernetes.io/name: orleanskv
  template:
    metadata:
      labels:
        app.kubernetes.io/name: orleanskv
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30 # 5 s until no client is sent here, and normally 12 s at most to stop
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: orleanskv
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654 # "app" of the .NET images
        runAsGroup: 1654
        fsGroup: 1654
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: node
          image: orleanskv
          # No name: a node recognizes itself by its host name.
          env:
            - name: ORLEANSKV_CONFIG
              value: /etc/orleanskv/config/cluster.json
            - name: ORLEANSKV_TLS__FOLDER
              value: /etc/orleanskv/certs
            - name: ORLEANSKV_TLS__FIRSTTOKEN_FILE
              value: /etc/orleanskv/certs/admin.token
          ports:
            - name: http
              containerPort: 3000
            - name: peer
              containerPort: 3100
            - name: silo
              containerPort: 3200
            - name: gateway
              containerPort: 3300
          # A node that opens a large store, or verifies it after a crash, is not restarted.
          startupProbe:
            httpGet:
              path: /_/health/live
              port: http
              scheme: HTTPS
            periodSeconds: 2
            failureThreshold: 300
          readinessProbe:
            httpGet:
              path: /_/health/ready
              port: http
              scheme: HTTPS
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1
          livenessProbe:
            httpGet:
              path: /_/health/live
              port: http
              scheme: HTTPS
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            preStop:
              sleep:
                seconds: 5
          resources:
            requests:
              cpu: 500m
              memory: 1536Mi
            limits:
              memory: 1536Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /home/app
            # The whole folder: a file that is mounted by subPath is never updated.
            - name: config
              mountPath: /etc/orleanskv/config
              readOnly: true
            - name: certs
              mountPath: /etc/orleanskv/certs
              readOnly: true
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: config
          configMap:
            name: orleanskv
        - name: certs
          secret:
            secretName: orleanskv-certs
            defaultMode: 0440
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
