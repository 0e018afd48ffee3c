{{- define "etcd.name" -}}
{{ .Values.fullnameOverride | default (contains .Chart.Name .Release.Name | ternary .Release.Name (print .Release.Name "-" .Chart.Name)) }}
{{- end }}

{{/* A member's host name is POD.DOMAIN. */}}
{{- define "etcd.domain" -}}
{{ include "etcd.name" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The peer URL of the pod named POD. */}}
{{- define "etcd.peerUrl" -}}
https://POD.{{ include "etcd.domain" . }}:2380
{{- end }}

{{/* (list ROOT PATTERN): the pattern for each member, comma-separated, with its name in place of POD. */}}
{{- define "etcd.eachMember" -}}
{{- $root := first . }}
{{- range $i := until (int $root.Values.replicas) }}
{{- if $i }},{{ end }}{{ last $ | replace "POD" (printf "%s-%d" (include "etcd.name" $root) $i) }}
{{- end }}
{{- end }}

{{- define "etcd.endpoints" -}}
{{ include "etcd.eachMember" (list . (include "etcd.clientUrl" (list . "clients"))) }}
{{- end }}

{{/* (list ROOT PORT): the Secret with the certificate of the "client" or "peer" port; empty if it has none. */}}
{{- define "etcd.tlsSecret" -}}
{{- $tls := get (first .).Values.tls (last .) }}
{{- if $tls.issuerRef }}{{ include "etcd.name" (first .) }}-{{ last . }}-tls{{ else }}{{ include "etcd.text" $tls.existingSecret }}{{ end }}
{{- end }}

{{- define "etcd.rootSecret" -}}
{{ include "etcd.text" .Values.auth.existingSecret | default (print (include "etcd.name" .) "-root") }}
{{- end }}

{{- define "etcd.joinSecret" -}}
{{ include "etcd.text" .Values.join.existingSecret | default (print (include "etcd.name" .) "-join") }}
{{- end }}

{{- define "etcd.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Not the members' labels, or the Services would route to the job's pod. */}}
{{- define "etcd.shrinkLabels" -}}
etcd-dotnet/shrinks: {{ include "etcd.name" . | quote }}
{{- end }}

{{- define "etcd.browserLabels" -}}
app.kubernetes.io/name: {{ .Chart.Name }}-browser
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Ends inside the labels, so that a caller can add more. */}}
{{- define "etcd.metadata" -}}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "etcd.selector" . | nindent 2 }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
  helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version | replace "+" "_" }}
{{- end }}
