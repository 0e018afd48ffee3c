{{- /* What each service needs to connect. No member reads these Secrets. */}}
{{- $users := include "etcd.users" . | fromJson }}
{{- $ca := include "etcd.caBundle" . }}
{{- $connection := include "etcd.connectionString" . }}
{{- $files := "/var/run/secrets/etcd" }}
{{- if .Values.tls.client.clientCertAuth }}{{ $connection = printf "%s;CertFile=%s/tls.crt;KeyFile=%s/tls.key" $connection $files $files }}{{ end }}
{{- range $name, $user := $users }}
{{- $data := dict "username" $name "endpoints" (include "etcd.endpoints" $) "ca.crt" $ca "port" "2379"
  "host" (printf "%s.%s.svc.%s" (include "etcd.name" $) $.Release.Namespace $.Values.clusterDomain) }}
{{- $token := printf "TokenFile=%s/token" $files }}
{{- $credentials := $token }}
{{- if $user.existingSecret }}
{{- $credentials = printf "Username=%s;PasswordFile=%s/password" $name $files }}
{{- else if $user.generatedSecrets }}
{{- $_ := index (include "etcd.generated" $ | fromJson) (first $user.generatedSecrets) "password" | b64dec | set $data "password" }}
{{- $credentials = printf "Username=%s;Password=%s" $name $data.password }}
{{- end }}
{{- $_ := set $data "connectionString" (print $connection ";" (empty $user.serviceAccount | ternary $credentials $token)) }}
{{- if $user.serviceAccount }}{{ $_ := set $data "audience" (include "etcd.audience" $) }}{{ end }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "etcd.name" $ }}-user-{{ $name }}
  {{- set (include "etcd.metadata" $ | fromYaml) "namespace" $user.namespace | toYaml | nindent 2 }}
  {{- if or $user.generatedSecrets (include "etcd.generatedCas" $ | fromJsonArray) }}{{ include "etcd.copyOfGenerated" $ | nindent 2 }}{{ end }}
data:
  {{- range $key, $value := $data }}
  {{- if $value }}
  {{ $key }}: {{ b64enc $value | quote }}
  {{- end }}
  {{- end }}
{{- end }}
