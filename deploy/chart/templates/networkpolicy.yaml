{{- $policy := .Values.networkPolicy | default dict }}
{{- if $policy.enabled }}
{{- $members := dict "podSelector" (dict "matchLabels" (include "etcd.selector" . | fromYaml)) }}
{{- $shrinkJob := dict "podSelector" (dict "matchLabels" (include "etcd.shrinkLabels" . | fromYaml)) }}
{{- $namespace := list (dict "podSelector" dict) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "etcd.name" . }}
  {{- include "etcd.metadata" . | nindent 2 }}
spec:
  podSelector: {{ toJson $members.podSelector }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 2380, protocol: TCP}]
      from: {{ toJson (list $members) }}
    - ports: [{port: 2379, protocol: TCP}]
      from: {{ include "etcd.strings" (concat (list $members $shrinkJob) ($policy.clients | default $namespace)) }}
    # Probes come from the pod's node, which no policy blocks.
    - ports: [{port: 2381, protocol: TCP}]
      from: {{ include "etcd.strings" (concat (list $members) ($policy.metrics | default (list (dict "namespaceSelector" dict)))) }}
{{- end }}
