{{/* Returns a quantity of Kubernetes as a whole number, rounded up. */}}
{{- define "tgcache.bytes" -}}
{{- $units := dict "m" 0.001 "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{ mulf (toString . | regexFind "^[0-9.e+]+") (toString . | regexFind "[A-Za-z]*$" | get $units) | ceil | int64 }}
{{- end }}

{{/* Returns a size as it was typed, or in bytes if it has a fraction, which may leave part of a byte. */}}
{{- define "tgcache.size" -}}
{{ if toString . | contains "." }}{{ include "tgcache.bytes" . }}{{ else }}{{ . }}{{ end }}
{{- end }}

{{/* Returns the number in a setting, which has the units of Redis. It is 0 for a word. */}}
{{- define "tgcache.number" -}}
{{- $text := lower . | replace "_" "" | replace "ib" "b" | replace "i" "b" -}}
{{- $units := dict "" 1 "b" 1 "k" 1e3 "m" 1e6 "g" 1e9 "kb" 1024 "mb" 1048576 "gb" 1073741824 -}}
{{ mulf (regexFind "^[0-9.e+]+" $text | float64) (regexFind "[a-z]*$" $text | get $units) | int64 }}
{{- end }}

{{- define "tgcache.memory" -}}
{{ default dict .Values.resources | dig "limits" "memory" .Values.memory | include "tgcache.size" }}
{{- end }}

{{/* Returns the bytes that a node uses. Takes its memory and its settings. */}}
{{- define "tgcache.usable" -}}
{{- $memory := include "tgcache.bytes" (first .) -}}
{{ get (last .) "memory-limit" | include "tgcache.number" | int64 | default $memory | min $memory }}
{{- end }}

{{/* Returns what `maxmemory auto` gives the keys (src/node/memory/plan.ts). Takes the same. */}}
{{- define "tgcache.held" -}}
{{- $bytes := include "tgcache.usable" . | int64 -}}
{{- $data := maxf (subf (mulf $bytes 0.875) 356515840) (mulf (subf $bytes 209715200) 0.45) -}}
{{- if eq (get (last .) "memory-reserve" | trim | lower) "small" }}{{ $data = subf (mulf $bytes 0.875) 167772160 }}{{ end -}}
{{ divf (floor $data) 1.125 | int64 }}
{{- end }}

{{/* The bytes of keys that a node holds with these values. */}}
{{- define "tgcache.keyBytes" -}}
{{- $settings := include "tgcache.settings" . | fromJson }}
{{- $memory := include "tgcache.memory" . | include "tgcache.bytes" | int64 }}
{{- $held := include "tgcache.held" (list $memory $settings) }}
{{- include "tgcache.number" $settings.maxmemory | int64 | default $held | min $held }}
{{- end }}

{{/* The recommended disk for these bytes of keys. */}}
{{- define "tgcache.recommendedDisk" -}}
{{ div (mul . 5) 1073741824 | add 3 }}Gi
{{- end }}

{{/* The settings of the nodes, as JSON with texts. */}}
{{- define "tgcache.settings" -}}
{{- $settings := dict "maxmemory" "auto" "maint-notifications" "no" }}
{{- if .Values.tls.secret }}
  {{- /* The certificate of an older installation has only the first name. */}}
  {{- $names := list (include "tgcache.name" .) (include "tgcache.service" .) | uniq }}
  {{- $settings = merge $settings (dict
    "tls-port" "7001" "tls-replication" "yes" "http-tls" "yes" "tls-auth-clients" "no"
    "tls-cert-file" "/tls/tls.crt" "tls-key-file" "/tls/tls.key" "tls-ca-cert-file" "/tls/ca.crt"
    "tls-peer-names" (print (join ".$(DOMAIN) " $names) ".$(DOMAIN)")) }}
{{- end }}
{{- if .Values.restore.from }}
  {{- $_ := set $settings "restore-from" (ternary "/scratch/restore" "/scratch/restore/tgcache.backup" (gt (int .Values.shards) 1)) }}
{{- end }}
{{- range $key, $value := .Values.settings }}
  {{- /* YAML reads yes, no, on and off as booleans, and Helm prints large numbers with an exponent. */}}
  {{- if kindIs "bool" $value }}{{ $value = ternary "yes" (ternary "off" "no" (eq $key "tls-auth-clients-user")) $value }}{{ end }}
  {{- if kindIs "float64" $value }}{{ $value = int64 $value }}{{ end }}
  {{- if and (regexMatch "memory|bytes|-len$|-limit$" $key) (toString $value | regexMatch "(?i)^[0-9]+\\.[0-9]+ ?[kmg]i?b?$") }}
    {{- $value = include "tgcache.number" $value }}
  {{- end }}
  {{- $_ := set $settings $key (toString $value) }}
{{- end }}
{{- toJson $settings }}
{{- end }}

{{/* Maps each shared setting that changes to its old and new value. Takes the root and the old settings. */}}
{{- define "tgcache.changes" -}}
{{- $new := include "tgcache.settings" (first .) | fromJson }}
{{- $changes := dict }}
{{- range $key, $default := (first .).Files.Get "files/shared-settings.yaml" | fromYaml }}
  {{- if or (ne (hasKey (last $) $key) (hasKey $new $key)) (ne (get (last $) $key) (get $new $key)) }}
    {{- $_ := list (dig $key $default (last $)) (dig $key $default $new) | set $changes $key }}
  {{- end }}
{{- end }}
{{- toJson $changes }}
{{- end }}

{{/*
Returns the number for a value of maxmemory or maxkeys. Takes the root, the installed StatefulSet and
the value. It is set before the pods get more memory, so `auto` stands for what both sizes hold.
*/}}
{{- define "tgcache.limit" -}}
{{- $root := index . 0 }}{{ $old := index . 1 }}
{{- if eq (last . | lower) "auto" }}
  {{- $new := include "tgcache.held" (list (include "tgcache.memory" $root) (include "tgcache.settings" $root | fromJson)) }}
  {{- include "tgcache.held" (list $old.memory $old.settings) | min $new }}
{{- else }}
  {{- include "tgcache.number" (last .) }}
{{- end }}
{{- end }}

{{/* The shared settings that decide which keys may be evicted, separated by spaces. */}}
{{- define "tgcache.protections" -}}
maxmemory-policy evict-prefixes keep-prefixes evictable-queues
{{- end }}
