# Where you have pushed the image (deploy/README.md).
image: registry.example.com/orleanskv:latest

# The secret with the certificates and the first token.
secret: orleanskv-certs

# The number of pods. It forms the first cluster; later, change it together with 'kv node add' or 'kv node remove'.
replicas: 3

# Serve Redis clients at port 6379.
redis: false

# Of each node.
storage:
  size: 20Gi
  class: "" # that of the cluster
resources: {} # those of the manifest

# A backup that a new cluster begins with (docs/backup.md). It never replaces data. No pod starts without the volume,
# so empty "file" once the cluster serves.
restore:
  file: "" # its path in the volume, readable by user or group 1654
  volume: {} # one that all pods can mount, such as persistentVolumeClaim: {claimName: backups}

# Automatic backups (docs/backup.md). They are off without a volume.
backup:
  volume: {} # one that all pods can write as user 1654, such as persistentVolumeClaim: {claimName: backups}
  intervalSeconds: 86400
  keep: 7

# Options of the nodes (docs/configuration.md), such as ORLEANSKV_LOG__FORMAT: json
options: {}
