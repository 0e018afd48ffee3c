{{/* The server's flags and variables: the same for a first start, a restart, an empty volume and a new member. */}}

{{- define "etcd.args" -}}
- --auto-bootstrap
- --name=$(POD_NAME)
- --data-dir=/var/lib/etcd/data
- --initial-cluster={{ include "etcd.eachMember" (list . (print "POD=" (include "etcd.peerUrl" .))) }}
- --initial-advertise-peer-urls={{ include "etcd.peerUrl" . | replace "POD" "$(POD_NAME)" }}
- --advertise-client-urls={{ include "etcd.clientUrl" . | replace "POD" "$(POD_NAME)" }}
- --listen-client-urls={{ include "etcd.clientScheme" . }}://0.0.0.0:2379
- --listen-peer-urls=https://0.0.0.0:2380
- --listen-metrics-urls=http://0.0.0.0:2381
- --quota-backend-bytes={{ int64 .Values.quotaBackendBytes }}
{{- with .Values.autoCompaction }}
- --auto-compaction-mode={{ .mode }}
- --auto-compaction-retention={{ include "etcd.text" .retention }}
{{- end }}
{{- if include "etcd.tlsSecret" (list . "client") }}
- --cert-file=/etc/etcd/client/tls.crt
- --key-file=/etc/etcd/client/tls.key
{{- end }}
{{- if .Values.tls.client.clientCertAuth }}
- --client-cert-auth
- --trusted-ca-file=/etc/etcd/client/ca.crt
{{- end }}
{{- if include "etcd.tlsSecret" (list . "peer") }}
- --peer-cert-file=/etc/etcd/peer/tls.crt
- --peer-key-file=/etc/etcd/peer/tls.key
- --peer-trusted-ca-file=/etc/etcd/peer/ca.crt
- --peer-client-cert-auth
# The CA may also sign for other workloads, so check the certificate's name. Its source address would depend on stale reverse DNS.
- --peer-cert-allowed-hostname=$(POD_NAME).{{ include "etcd.domain" . }}
- --peer-skip-client-san-verification
{{- end }}
{{- with .Values.archive }}
{{- if or .s3.url .existingClaim }}
- {{ print "--archive=" (.s3.url | default "/var/etcd/archive") | quote }}
- --archive-retention-days={{ int64 .retentionDays }}
{{- end }}
{{- with .s3.endpoint }}
- {{ print "--archive-s3-endpoint=" . | quote }}
{{- end }}
{{- end }}
{{- range .Values.extraArgs }}
- {{ quote . }}
{{- end }}
{{- end }}

{{/* Variables, because an older image refuses flags that it lacks. With --reuse-values, the values may be missing. extraEnv wins. */}}
{{- define "etcd.fairShares" -}}
{{- $limits := list }}
{{- range $user, $own := .Values.userLimits }}
{{- range $name, $value := $own }}
{{- $text := include "etcd.text" $value }}
{{- $limits = append $limits (printf "%s:%s=%v" (urlquery $user | replace "+" "%20" | replace "%2A" "*") (kebabcase $name) $text) }}
{{- end }}
{{- end }}
{{- $variables := dict
  "ETCD_QUOTA_RESERVE_PERCENT" (hasKey .Values "quotaReservePercent" | ternary .Values.quotaReservePercent 10 | int | toString)
  "ETCD_QUOTA_AUTO_DISARM" (ne (toString .Values.quotaAutoDisarm) "false" | toString)
  "ETCD_USER_LIMITS" (join "," $limits) }}
{{- range .Values.extraEnv }}
{{- $_ := unset $variables .name }}
{{- end }}
{{- range $name, $value := $variables }}
{{- if $value }}
- name: {{ $name }}
  value: {{ quote $value }}
{{- end }}
{{- end }}
{{- end }}

{{- define "etcd.env" -}}
- name: POD_NAME
  valueFrom:
    fieldRef: {fieldPath: metadata.name}
{{- if .Values.auth.enabled }}
- name: ETCD_INITIAL_ROOT_PASSWORD
  valueFrom:
    secretKeyRef: {name: {{ include "etcd.rootSecret" . | quote }}, key: password}
{{- end }}
{{- if not (include "etcd.tlsSecret" (list . "peer")) }}
- name: ETCD_JOIN_SECRET
  valueFrom:
    secretKeyRef: {name: {{ include "etcd.joinSecret" . | quote }}, key: secret}
{{- end }}
{{- /* With --reuse-values, a release of an older chart lacks the value. */}}
{{- if and (or .Values.archive.s3.url .Values.archive.existingClaim) (ne (toString .Values.archive.autoRestore) "false") }}
- name: ETCD_AUTO_RESTORE
  value: "true"
{{- end }}
{{- include "etcd.fairShares" . }}
{{- with .Values.archive.s3.region }}
- name: AWS_REGION
  value: {{ include "etcd.strings" . }}
{{- end }}
- name: ETCDCTL_ENDPOINTS
  value: {{ include "etcd.clientUrl" . | replace "POD" "$(POD_NAME)" }}
{{- include "etcd.credentials" . }}
{{- range .Values.extraEnv }}
- {{ include "etcd.withStringValue" . }}
{{- end }}
{{- end }}
