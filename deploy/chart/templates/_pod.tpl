{{/* What the members' pods share with the shrink job's and the browser's. */}}

{{/* (list ROOT TEMPLATE): the template gives the pod's own labels. */}}
{{- define "etcd.podMetadata" -}}
{{- $root := first . -}}
labels: {{ merge (include (last .) $root | fromYaml) $root.Values.podLabels | include "etcd.strings" }}
{{- with $root.Values.podAnnotations }}
annotations: {{ include "etcd.strings" . }}
{{- end }}
{{- end }}

{{- define "etcd.pod" -}}
serviceAccountName: {{ include "etcd.name" . }}
automountServiceAccountToken: false
# A Service named etcd would add ETCD_* variables, which the server reads as flags.
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
{{- range $key, $value := pick .Values "nodeSelector" "priorityClassName" }}
{{- if $value }}
{{ $key }}: {{ include "etcd.strings" $value }}
{{- end }}
{{- end }}
{{- with .Values.tolerations }}
tolerations:
  {{- range . }}
  - {{ include "etcd.withStringValue" . }}
  {{- end }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ include "etcd.strings" . }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "etcd.container" -}}
image: {{ print .Values.image.repository ":" (include "etcd.text" .Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
resources: {{ toJson .Values.resources }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities:
    drop: [ALL]
{{- end }}

{{/* The variables with which etcdctl connects as root. */}}
{{- define "etcd.credentials" -}}
{{- if .Values.auth.enabled }}
- name: ETCDCTL_USER
  value: root
- name: ETCDCTL_PASSWORD
  valueFrom:
    secretKeyRef: {name: {{ include "etcd.rootSecret" . | quote }}, key: password}
{{- end }}
{{- if include "etcd.tlsVolume" (list . "client") }}
- name: ETCDCTL_CACERT
  value: /etc/etcd/client/ca.crt
{{- end }}
{{- if .Values.tls.client.clientCertAuth }}
- name: ETCDCTL_CERT
  value: /etc/etcd/client/tls.crt
- name: ETCDCTL_KEY
  value: /etc/etcd/client/tls.key
{{- end }}
{{- end }}

{{/* (list ROOT PORT) */}}
{{- define "etcd.tlsVolume" -}}
{{- with include "etcd.tlsSecret" . -}}
- name: {{ last $ }}-tls
  secret: {secretName: {{ quote . }}}
{{- end }}
{{- /* Only etcdctl reads this. An upgrade may delete it while pods of the previous release must still be able to restart. */}}
{{- if and (eq (last .) "client") (include "etcd.autoTls" (first .)) -}}
- name: {{ last . }}-tls
  configMap: {name: {{ include "etcd.name" (first .) }}-ca, optional: true}
{{- end }}
{{- end }}

{{- define "etcd.tlsMount" -}}
{{- if include "etcd.tlsVolume" . -}}
- {name: {{ last . }}-tls, mountPath: /etc/etcd/{{ last . }}, readOnly: true}
{{- end }}
{{- end }}
