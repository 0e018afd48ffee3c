{{- range $name, $data := include "etcd.generated" . | fromJson }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  {{- include "etcd.metadata" $ | nindent 2 }}
  annotations:
    # The volumes outlive the release, so their credentials must too. And until a pod is updated, it needs the old ones to restart.
    helm.sh/resource-policy: keep
# "helm template" cannot look up the current value and generates another. Applying that must fail, not lock everyone out.
immutable: true
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
