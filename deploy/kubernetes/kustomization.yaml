# kubectl apply -k deploy/kubernetes, after the steps in deploy/README.md
resources:
  - services.yaml
  - statefulset.yaml
  - disruption.yaml
images:
  - name: orleanskv
    newName: registry.example.com/orleanskv # where you have pushed the image
    newTag: latest
configMapGenerator:
  - name: orleanskv
    files:
      - cluster.json
    options:
      disableNameSuffixHash: true # so that running pods get a changed file
