{{/* Not empty unless a tool renders without the cluster. With it, lookup returns a list object even if that has no items. */}}
{{- define "etcd.seesCluster" -}}
{{ if lookup "apps/v1" "StatefulSet" .Release.Namespace "" }}true{{ end }}
{{- end }}

{{/* The Secrets that the chart generates, as JSON: the data of each by name. All templates of one rendering get the same. */}}
{{- define "etcd.generated" -}}
{{- if not (hasKey . "generated") }}
{{- $keys := dict }}
{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) }}
{{- $_ := set $keys (include "etcd.rootSecret" .) "password" }}
{{- end }}
{{- if not (or .Values.join.existingSecret (include "etcd.tlsSecret" (list . "peer"))) }}
{{- $_ := set $keys (include "etcd.joinSecret" .) "secret" }}
{{- end }}
{{- range include "etcd.users" . | fromJson }}
{{- range .generatedSecrets }}{{ $_ := set $keys . "password" }}{{ end }}
{{- end }}
{{- $secrets := dict }}
{{- range $name, $key := $keys }}
{{- $_ := lookup "v1" "Secret" $.Release.Namespace $name | dig "data" $key (randAlphaNum 32 | b64enc) | dict $key | set $secrets $name }}
{{- end }}
{{- range include "etcd.generatedCas" . | fromJsonArray }}
{{- $data := (lookup "v1" "Secret" $.Release.Namespace .).data }}
{{- if not $data }}
{{- $ca := genCA . 7300 }}
{{- $data = dict "tls.crt" (b64enc $ca.Cert) "tls.key" (b64enc $ca.Key) }}
{{- end }}
{{- $_ := set $secrets . $data }}
{{- end }}
{{- $_ := set . "generated" $secrets }}
{{- end }}
{{- toJson .generated }}
{{- end }}

{{/* For an object that copies generated data. It cannot be immutable, but its uid is. Creation ignores that field, except by server-side apply. */}}
{{- define "etcd.copyOfGenerated" -}}
{{- if not (include "etcd.seesCluster" .) -}}
# Rendered without the cluster, so this has a new CA or password, and must not replace the one in use. Set existingCaSecret and existingSecret.
uid: {{ uuidv4 }}
{{- end }}
{{- end }}

{{/* (list ROOT NAME KEY): an entry of the operator's Secret; empty without the cluster. No member could start if it were missing. */}}
{{- define "etcd.existingEntry" -}}
{{- if include "etcd.seesCluster" (first .) }}
{{- $name := include "etcd.text" (index . 1) }}
{{- $missing := printf "the Secret %s is missing, or lacks the key %s: create it first" $name (last .) }}
{{- lookup "v1" "Secret" (first .).Release.Namespace $name | dig "data" (last .) "" | required $missing | b64dec }}
{{- end }}
{{- end }}
