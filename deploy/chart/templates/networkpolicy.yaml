{{- $policy := .Values.networkPolicy }}
{{- if $policy.enabled }}
{{- $members := dict "podSelector" (dict "matchLabels" (include "etcd.selector" . | fromYaml)) }}
{{- $shrinkJob := dict "podSelector" (dict "matchLabels" (include "etcd.shrinkLabels" . | fromYaml)) }}
{{- $own := list $members $shrinkJob }}
{{- if .Values.browser.enabled }}
{{- $own = append $own (dict "podSelector" (dict "matchLabels" (include "etcd.browserLabels" . | fromYaml))) }}
{{- end }}
{{- /* A mesh tunnels each connection to a port of its own, but keeps the source. */}}
{{- $mesh := "" }}
{{- range $policy.meshPorts }}{{ $mesh = printf "%s, {port: %d, protocol: TCP}" $mesh (int .) }}{{ end }}
{{- $namespaces := list (dict "podSelector" dict) }}
{{- range include "etcd.users" . | fromJson }}
{{- $namespaces = append $namespaces (dict "namespaceSelector" (dict "matchLabels" (dict "kubernetes.io/metadata.name" .namespace))) }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "etcd.name" . }}
  {{- include "etcd.metadata" . | nindent 2 }}
spec:
  podSelector: {{ toJson $members.podSelector }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 2380, protocol: TCP}{{ $mesh }}]
      from: {{ toJson (list $members) }}
    - ports: [{port: 2379, protocol: TCP}{{ $mesh }}]
      from: {{ include "etcd.strings" (concat $own ($policy.clients | default (uniq $namespaces))) }}
    # Probes come from the pod's node, which no policy blocks.
    # By default this rule admits everybody, who must not get a tunnel to the other ports.
    - ports: [{port: 2381, protocol: TCP}{{ if $policy.metrics }}{{ $mesh }}{{ end }}]
      from: {{ include "etcd.strings" (concat (list $members) ($policy.metrics | default (list (dict "namespaceSelector" dict)))) }}
{{- if .Values.browser.enabled }}
---
# Otherwise any pod could reach the members through the browser.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "etcd.name" . }}-browser
  {{- include "etcd.metadata" . | nindent 2 }}
spec:
  podSelector: {{ toJson (last $own).podSelector }}
  policyTypes: [Ingress]
  {{- with $policy.browser }}
  ingress:
    - ports: [{port: 8379, protocol: TCP}{{ $mesh }}]
      from: {{ include "etcd.strings" . }}
  {{- end }}
{{- end }}
{{- end }}
