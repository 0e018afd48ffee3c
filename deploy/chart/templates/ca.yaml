{{- with include "etcd.caBundle" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "etcd.name" $ }}-ca
  {{- include "etcd.metadata" $ | nindent 2 }}
  {{- if include "etcd.generatedCas" $ | fromJsonArray }}{{ include "etcd.copyOfGenerated" $ | nindent 2 }}{{ end }}
data:
  ca.crt: {{ quote . }}
{{- end }}
