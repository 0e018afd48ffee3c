apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "etcd.name" . }}
  {{- include "etcd.metadata" . | nindent 2 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{ include "etcd.strings" . }}
  {{- end }}
