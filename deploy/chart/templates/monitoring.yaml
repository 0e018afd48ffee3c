{{- if .Values.monitoring.enabled }}
{{- /* Limit each metric to the PodMonitor's job, or the alerts would also fire for other clusters, including Kubernetes' own. */}}
{{- $job := printf "{job=\"%s/%s\"}" .Release.Namespace (include "etcd.name" .) }}
{{- $alerts := .Files.Get "files/etcd-alerts.yml" | fromYaml }}
{{- range $alerts.groups }}
{{- range .rules }}
{{- $_ := set . "expr" (regexReplaceAll "\\betcd_\\w+" .expr (print "${0}" $job) | replace "}{" "," | replace "{job=~\".*etcd.*\"}" $job) }}
{{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "etcd.name" . }}
  {{- include "etcd.metadata" . | nindent 2 }}
    {{- with .Values.monitoring.labels }}{{ include "etcd.strings" . | fromJson | toYaml | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels:
      {{- include "etcd.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      relabelings:
        # Unlike its address, a pod's name survives a restart.
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "etcd.name" . }}
  {{- include "etcd.metadata" . | nindent 2 }}
    {{- with .Values.monitoring.labels }}{{ include "etcd.strings" . | fromJson | toYaml | nindent 4 }}{{ end }}
spec:
  {{- toYaml $alerts | nindent 2 }}
{{- end }}
