{{- /* The manifests of deploy/kubernetes, changed by the values of this chart. */ -}}
{{- $config := .Files.Get "manifests/cluster.json" | replace ".default" (printf ".%s" .Release.Namespace) | fromJson }}
{{- $nodes := .Files.Get "manifests/statefulset.yaml" | fromYaml }}
{{- if not (regexMatch "^[1-7]$" (toString .Values.replicas)) }}
{{- fail (printf "replicas is %v: use 1 to 7, and preferably an odd number" .Values.replicas) }}
{{- end }}
{{- $_ := set $nodes.spec "replicas" (int .Values.replicas) }}
{{- $hosts := list }}
{{- range until (int .Values.replicas) }}
{{- $hosts = append $hosts (printf "orleanskv-%d.orleanskv" .) }}
{{- end }}
{{- $_ := set $config "nodes" $hosts }}
{{- $pod := $nodes.spec.template }}
{{- $node := first $pod.spec.containers }}
{{- $_ := set $node "image" .Values.image }}
{{- range $name, $value := .Values.options }}
{{- if kindIs "map" $value }}
{{- fail (printf "options.%s is a map: name each option as a variable, such as ORLEANSKV_LOG__FORMAT" $name) }}
{{- else if kindIs "slice" $value }}
{{- $value = join "," $value }}
{{- else if kindIs "float64" $value }}
{{- /* Any number in a values file. toString would give a large one an exponent. */ -}}
{{- $value = toJson $value }}
{{- end }}
{{- if not (kindIs "invalid" $value) }}
{{- $_ := set $node "env" (append $node.env (dict "name" $name "value" (toString $value))) }}
{{- end }}
{{- end }}
{{- if .Values.redis }}
{{- if (.Values.options).ORLEANSKV_REDIS }}
{{- fail "redis sets ORLEANSKV_REDIS: remove it from the options" }}
{{- end }}
{{- /* Sentinel gives this name to clients, which may be in another namespace. */ -}}
{{- $_ := set $node "env" (append $node.env (dict "name" "POD" "valueFrom" (dict "fieldRef" (dict "fieldPath" "metadata.name")))) }}
{{- $_ := set $node "env" (append $node.env (dict "name" "ORLEANSKV_REDIS" "value" (printf "$(POD).orleanskv.%s.svc:6379" .Release.Namespace))) }}
{{- end }}
{{- with .Values.resources }}
{{- $_ := set $node "resources" . }}
{{- end }}
{{- range $volume := $pod.spec.volumes }}
{{- if $volume.secret }}
{{- $_ := set $volume.secret "secretName" $.Values.secret }}
{{- end }}
{{- end }}
{{- with .Values.restore }}
{{- /* In an upgrade, an empty file detaches the volume. */ -}}
{{- if and (ne (empty .file) (empty .volume)) (or .file $.Release.IsInstall) }}
{{- fail "restore needs both values: restore.volume, and the path of the backup in it as restore.file" }}
{{- else if .file }}
{{- $_ := set $pod.spec "volumes" (append $pod.spec.volumes (merge (dict "name" "restore") .volume)) }}
{{- $_ := set $node "volumeMounts" (append $node.volumeMounts (dict "name" "restore" "mountPath" "/restore" "readOnly" true)) }}
{{- $_ := set $node "env" (append $node.env (dict "name" "ORLEANSKV_RESTORE" "value" (clean (printf "/restore/%s" .file)))) }}
{{- end }}
{{- end }}
{{- with (.Values.backup).volume }}
{{- /* A pod that lists one claim as two volumes may never start. */ -}}
{{- $name := "backups" }}
{{- if and ($.Values.restore).file (deepEqual . ($.Values.restore).volume) }}
{{- $name = "restore" }}
{{- else }}
{{- $_ := set $pod.spec "volumes" (append $pod.spec.volumes (merge (dict "name" $name) .)) }}
{{- end }}
{{- $_ := set $node "volumeMounts" (append $node.volumeMounts (dict "name" $name "mountPath" "/backups")) }}
{{- range $option, $value := merge (dict "folder" "/backups") (omit $.Values.backup "volume") }}
{{- $_ := set $node "env" (append $node.env (dict "name" (printf "ORLEANSKV_BACKUP__%s" (upper $option)) "value" (toJson $value | trimAll "\""))) }}
{{- end }}
{{- end }}
{{- /* Running pods learn other nodes from the file. For any other change of it, they need an update. */ -}}
{{- $_ := set $pod.metadata "annotations" (dict "orleanskv/config" (omit $config "nodes" | toJson | sha256sum)) }}
{{- $disk := (first $nodes.spec.volumeClaimTemplates).spec }}
{{- $_ := set $disk.resources.requests "storage" .Values.storage.size }}
{{- with .Values.storage.class }}
{{- $_ := set $disk "storageClassName" . }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: orleanskv
data:
  cluster.json: {{ toJson $config | quote }}
---
{{ toYaml $nodes }}
---
{{ .Files.Get "manifests/services.yaml" }}
---
{{ .Files.Get "manifests/disruption.yaml" }}
