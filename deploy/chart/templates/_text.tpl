{{/* --set makes numbers and booleans of whatever looks like one, where Kubernetes wants strings. */}}

{{/* A scalar as text. Helm reads stored integers as floats, which "quote" and "print" would give an exponent. */}}
{{- define "etcd.text" -}}
{{ if kindIs "string" . }}{{ . }}{{ else if not (kindIs "invalid" .) }}{{ toJson . }}{{ end }}
{{- end }}

{{/* Like toJson, with every number and boolean as a string. */}}
{{- define "etcd.strings" -}}
{{- if kindIs "map" . -}}
{ {{- range $i, $key := keys . | sortAlpha }}{{ if $i }},{{ end }}{{ toJson $key }}:{{ include "etcd.strings" (get $ $key) }}{{ end -}} }
{{- else if kindIs "slice" . -}}
[{{ range $i, $item := . }}{{ if $i }},{{ end }}{{ include "etcd.strings" $item }}{{ end }}]
{{- else -}}
{{ kindIs "invalid" . | ternary "null" (include "etcd.text" . | toJson) }}
{{- end }}
{{- end }}

{{/* A variable or a toleration as JSON, with its value as a string. Other fields keep their types. */}}
{{- define "etcd.withStringValue" -}}
{{ merge (include "etcd.strings" (pick . "value") | fromJson) (omit . "value") | toJson }}
{{- end }}
