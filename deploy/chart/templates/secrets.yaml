{{- $generated := dict }}
{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) }}
{{- $_ := set $generated (include "etcd.rootSecret" .) "password" }}
{{- end }}
{{- if not (or .Values.join.existingSecret (include "etcd.tlsSecret" (list . "peer"))) }}
{{- $_ := set $generated (include "etcd.joinSecret" .) "secret" }}
{{- end }}
{{- range $name, $key := $generated }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  {{- include "etcd.metadata" $ | nindent 2 }}
  annotations:
    # The volumes outlive the release, so their credentials must too.
    helm.sh/resource-policy: keep
# "helm template" cannot look up the current value and generates another. Applying that must fail, not lock everyone out.
immutable: true
data:
  {{ $key }}: {{ lookup "v1" "Secret" $.Release.Namespace $name | dig "data" $key (randAlphaNum 32 | b64enc) | quote }}
{{- end }}
