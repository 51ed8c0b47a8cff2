{{- /* Refuses values that cannot work, and changes that would lose data or the majority. */}}
{{- $values := .Values }}
{{- $namespace := .Release.Namespace }}
{{- $first := include "tgcache.name" . }}
{{- $settings := include "tgcache.settings" . | fromJson }}
{{- $memory := include "tgcache.memory" . | include "tgcache.bytes" | int64 }}
{{- $usable := include "tgcache.usable" (list $memory $settings) | int64 }}
{{- $replicas := add $values.voters $values.spares }}

{{- if not (regexMatch "^[a-z][a-z0-9-]{0,39}$" $first) }}
  {{- fail "The name of the release, or fullnameOverride, must begin with a letter, and have at most 40 of a-z 0-9 -" }}
{{- end }}
{{- if lt $memory 536870912 }}
  {{- fail "memory must be at least 512Mi" }}
{{- end }}
{{- $held := include "tgcache.keyBytes" . | int64 }}
{{- if and (lt (include "tgcache.bytes" $values.disk | int64) $held) (not $values.allowSmallDisk) }}
  {{- fail (printf "disk: %v is less than the %d MiB of keys that a node holds, and writes fail when the disks are full. Use %s, or set allowSmallDisk" $values.disk (div $held 1048576) (include "tgcache.recommendedDisk" $held)) }}
{{- end }}
{{- range list $values.podLabels $values.commonLabels }}
  {{- if hasKey (default dict .) "app" }}{{ fail "The label app is managed by the chart: remove it" }}{{ end }}
{{- end }}
{{- if and $values.backup.remote (not $values.backup.secret) }}
  {{- fail "backup.remote needs backup.secret, with the variables that define the remote" }}
{{- end }}
{{- if and $values.restore.from (not $values.backup.remote) }}
  {{- fail "restore.from needs backup.remote, where the backup is" }}
{{- end }}
{{- $own := "id|data-dir|.*-listen|.*-advertise|initial-cluster|join|spare|learner|shard-name|restore-from|requirepass|.*cluster-secret|http-tls|tls-(port|replication|peer-names|.*-file)" }}
{{- range keys (default dict $values.settings) }}
  {{- if regexMatch (printf "^(%s)$" $own) . }}
    {{- fail (printf "settings.%s is managed by the chart: remove it" .) }}
  {{- end }}
{{- end }}
{{- with and $values.existingSecret (lookup "v1" "Secret" $namespace $values.existingSecret) }}
  {{- $data := default dict .data }}
  {{- range compact (list "password" "cluster-secret" (ternary "monitoring-password" "" $values.monitoring.enabled)) }}
    {{- if not (get $data .) }}
      {{- fail (printf "The secret %s needs the key %s" $values.existingSecret .) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- $names := include "tgcache.sets" (list $first 26) | fromYaml | values }}
{{- range (lookup "apps/v1" "StatefulSet" $namespace "").items }}
  {{- $marks := default dict .metadata.annotations }}
  {{- $isOwn := and (eq (get $marks "meta.helm.sh/release-name") $.Release.Name) (eq (get $marks "tgcache/chart") $.Chart.Name) }}
  {{- if and $isOwn (not (has .metadata.name $names)) }}
    {{- fail (printf "fullnameOverride cannot change, because the nodes of %s would get empty disks" .metadata.name) }}
  {{- end }}
{{- end }}

{{- /* Disks outlive their release, so they also show what a new installation would leave out. */}}
{{- $shards := include "tgcache.shards" . | fromYaml }}
{{- $claims := (lookup "v1" "PersistentVolumeClaim" $namespace "").items }}
{{- range $shard, $name := include "tgcache.sets" (list $first 26) | fromYaml }}
  {{- range $claims }}
    {{- $claim := .metadata.name }}
    {{- if not (regexMatch (printf "^data-%s-[0-9]+$" $name) $claim) }}
    {{- else if not (hasKey $shards $shard) }}
      {{- fail (printf "shards: the keys of the shard %s would be lost. Run 'tgcache-node shard remove %s', and then 'kubectl delete statefulset,pvc --selector app=%s'" $shard $shard $name) }}
    {{- else if and $.Release.IsInstall $values.restore.from }}
      {{- fail (printf "restore.from needs empty disks, but %s exists. Delete it, or install without restore.from to use its data" $claim) }}
    {{- else if and (ge (regexFind "[0-9]+$" $claim | int64) $replicas) (not (include "tgcache.installed" (list $ $name))) }}
      {{- fail (printf "voters and spares leave out the disk %s, whose node may vote. Use the earlier numbers, or delete it if its member was removed" $claim) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- range $name := $shards }}
{{- with include "tgcache.installed" (list $ $name) | fromYaml }}
  {{- if and (ne (int .voters) (int $values.voters)) (or $values.spares (gt .replicas .voters)) }}
    {{- fail "voters can change only without spares, whose pods would change their role. Set spares to 0 in an upgrade of its own" }}
  {{- end }}
  {{- if and (lt $memory (include "tgcache.bytes" .memory | int64)) (not $values.allowLessMemory) }}
    {{- fail (printf "memory: less than %s evicts the keys that no longer fit. To accept that, set allowLessMemory" .memory) }}
  {{- end }}
  {{- if and (lt $usable (include "tgcache.usable" (list .memory .settings) | int64)) (not $values.allowLessMemory) }}
    {{- fail "settings.memory-limit: a lower limit evicts the keys that no longer fit. To accept that, set allowLessMemory" }}
  {{- end }}
  {{- if and (lt (include "tgcache.held" (list $memory $settings) | int64) (include "tgcache.held" (list .memory .settings) | int64)) (not $values.allowLessMemory) }}
    {{- fail "settings.memory-reserve: the normal reserve evicts the keys that no longer fit. To accept that, set allowLessMemory" }}
  {{- end }}
  {{- $installed := . }}
  {{- range $key, $change := include "tgcache.changes" (list $ .settings) | fromJson }}
    {{- $old := first $change }}{{ $new := last $change }}
    {{- $evicts := false }}
    {{- if and (eq $key "databases") (ne $old $new) }}
      {{- fail "settings.databases cannot change after the installation" }}
    {{- else if has $key (list "maxmemory" "maxkeys") }}
      {{- $from := include "tgcache.limit" (list $ $installed $old) | int64 }}
      {{- $to := include "tgcache.limit" (list $ $installed $new) | int64 }}
      {{- $evicts = and $to (or (not $from) (lt $to $from)) }}
    {{- end }}
    {{- /* The nodes apply a new value as soon as they are back, before the job could check it. */}}
    {{- $isProtection := include "tgcache.protections" $ | splitList " " | has $key }}
    {{- if and $isProtection (get $settings $key) (not $installed.isServing) (not $values.allowLessMemory) }}
      {{- fail (printf "settings.%s may evict keys, which can't be checked while no pod of %s is ready. Change it later, or set allowLessMemory" $key $name) }}
    {{- end }}
    {{- if and $evicts (not $values.allowLessMemory) }}
      {{- fail (printf "settings.%s: %s is less than %s, which evicts the keys that no longer fit. To accept that, set allowLessMemory" $key $new $old) }}
    {{- end }}
  {{- end }}
  {{- /* A rollout begins at the last pod, and heeds neither the pods before it nor the disruption budget. */}}
  {{- $down := list }}
  {{- $ignored := list }}
  {{- range until (int .replicas) }}
    {{- $pod := printf "%s-%d" $name . }}
    {{- $isReady := false }}
    {{- range lookup "v1" "Pod" $namespace $pod | dig "status" "conditions" list }}
      {{- if and (eq .type "Ready") (eq .status "True") }}{{ $isReady = true }}{{ end }}
    {{- end }}
    {{- if $isReady }}{{ $ignored = $down }}{{ else }}{{ $down = append $down $pod }}{{ end }}
  {{- end }}
  {{- if and $ignored (eq (sub .replicas (len $down)) (div .voters 2 | add1)) (not $values.allowDowntime) }}
    {{- fail (printf "%s is not ready, so the restart of another pod would leave no majority. Repair it first, or set allowDowntime" (first $ignored)) }}
  {{- end }}
  {{- if or (ne (include "tgcache.bytes" .disk) (include "tgcache.bytes" $values.disk)) (ne .storageClass $values.storageClass) }}
    {{- fail (printf "disk and storageClass of a StatefulSet cannot change. Enlarge its claims, run 'kubectl delete statefulset %s --cascade=orphan', and upgrade with only this change" $name) }}
  {{- end }}
  {{- if ne (empty .tls) (empty $values.tls.secret) }}
    {{- fail "tls.secret: nodes with and without TLS cannot form a majority. Uninstall, which keeps the disks, and install again" }}
  {{- end }}
  {{- if and .domain (not (hasSuffix (print ".svc." $values.clusterDomain) .domain)) .tls }}
    {{- fail "clusterDomain: the nodes would refuse each other's certificates. Uninstall, which keeps the disks, and install again" }}
  {{- end }}
  {{- $secret := default $first $values.existingSecret }}
  {{- range list (list .secret $secret "cluster-secret") (list .secret $secret "password") (list .tls $values.tls.secret "ca.crt") }}
    {{- $old := index . 0 }}{{ $new := index . 1 }}{{ $key := index . 2 }}
    {{- if and (ne $old $new) (ne (lookup "v1" "Secret" $namespace $old | dig "data" $key "") (lookup "v1" "Secret" $namespace $new | dig "data" $key "")) }}
      {{- fail (printf "The secret %s must have the same %s as %s, or restarted nodes would be cut off" $new $key $old) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
