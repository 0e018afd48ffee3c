{{/* The server's flags and variables: the same for a first start, a restart, an empty volume and a new member. */}}

{{- define "etcd.args" -}}
- --auto-bootstrap
- --name=$(POD_NAME)
- --data-dir=/var/lib/etcd/data
- --initial-cluster={{ include "etcd.eachMember" (list . (print "POD=" (include "etcd.peerUrl" .))) }}
- --initial-advertise-peer-urls={{ include "etcd.peerUrl" . | replace "POD" "$(POD_NAME)" }}
- --advertise-client-urls={{ include "etcd.clientUrl" (list . "advertised") | replace "POD" "$(POD_NAME)" }}
- --listen-client-urls={{ include "etcd.listenUrls" . }}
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

{{/* The names in extraEnv, and those of the variables that match the flags in extraArgs, as JSON. */}}
{{- define "etcd.extraVariables" -}}
{{- $names := list }}
{{- range .Values.extraEnv }}{{ $names = append $names (toString .name) }}{{ end }}
{{- range .Values.extraArgs }}{{ $names = append $names (splitList "=" . | first | trimAll "-" | replace "-" "_" | upper | print "ETCD_") }}{{ end }}
{{- toJson $names }}
{{- end }}

{{/* Variables, so that extraEnv can override them. */}}
{{- define "etcd.fairShares" -}}
{{- $limits := list }}
{{- range $user, $own := .Values.userLimits }}
{{- range $name, $value := $own }}
{{- $text := include "etcd.text" $value }}
{{- $limits = append $limits (printf "%s:%s=%v" (urlquery $user | replace "+" "%20" | replace "%2A" "*") (kebabcase $name) $text) }}
{{- end }}
{{- end }}
{{- $variables := dict
  "ETCD_QUOTA_RESERVE_PERCENT" (int .Values.quotaReservePercent | toString)
  "ETCD_QUOTA_AUTO_DISARM" (toString .Values.quotaAutoDisarm)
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

{{/* As JSON. Variables reach one member at a time, so a mistake stops the rollout. A mounted file would change on all members at once. */}}
{{- define "etcd.accessVariables" -}}
{{- $variables := dict }}
{{- if include "etcd.autoTls" . }}
{{- $variables = dict "ETCD_ISSUING_CA_FILE" "/etc/etcd/issuing-ca/tls.crt" "ETCD_ISSUING_CA_KEY_FILE" "/etc/etcd/issuing-ca/tls.key"
  "ETCD_ISSUED_CERT_HOSTS" (include "etcd.serviceHosts" .) }}
{{- end }}
{{- if and .Values.audit.enabled (not (include "etcd.extraVariables" . | fromJsonArray | has "ETCD_AUDIT_LOG")) }}
{{- $_ := set $variables "ETCD_AUDIT_LOG" "stdout" }}
{{- end }}
{{- if and .Values.auth.enabled (kindIs "map" .Values.users) }}
{{- $grants := "" }}
{{- $tokenUsers := list }}
{{- $users := include "etcd.users" . | fromJson }}
{{- range $name, $user := $users }}
{{- $grants = print $grants (include "etcd.grants" (list $name $users)) }}
{{- if not (or $user.generatedSecrets $user.existingSecret) }}{{ $tokenUsers = append $tokenUsers $name }}{{ end }}
{{- end }}
{{- /* An empty variable would leave the last user in place. */}}
{{- $_ := set $variables "ETCD_MANAGED_USERS" (trimSuffix "," $grants | default ",") }}
{{- with $tokenUsers }}{{ $_ := set $variables "ETCD_MANAGED_TOKEN_USERS" (join "," .) }}{{ end }}
{{- end }}
{{- with include "etcd.issuers" . | fromJsonArray }}
{{- /* Kubernetes would expand dollar signs. */}}
{{- $_ := set $variables "ETCD_AUTH_ISSUERS" (dict "issuers" . | toJson | replace "$" "\\u0024") }}
{{- end }}
{{- toJson $variables }}
{{- end }}

{{/* The volumes that those variables name, by their folder in /etc/etcd. No start waits for what only an issuer needs. */}}
{{- define "etcd.accessVolumes" -}}
{{- if include "etcd.autoTls" . }}
issuing-ca:
  secret: {secretName: {{ include "etcd.issuingCaSecret" . | quote }}}
{{- end }}
{{- with .Values.auth.issuerCaConfigMap }}
issuers:
  configMap: {name: {{ include "etcd.strings" . }}, optional: true}
{{- end }}
{{- if (include "etcd.issuers" . | fromJsonArray | first | default dict).tokenFile }}
kubernetes:
  projected:
    sources:
      - serviceAccountToken: {path: token}
      - configMap: {name: kube-root-ca.crt, optional: true}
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
{{- include "etcd.fairShares" . }}
{{- range $name, $value := include "etcd.accessVariables" . | fromJson }}
- name: {{ $name }}
  value: {{ toJson $value }}
{{- end }}
{{- include "etcd.passwordEnv" . }}
{{- with .Values.archive.s3.region }}
- name: AWS_REGION
  value: {{ include "etcd.strings" . }}
{{- end }}
- name: ETCDCTL_ENDPOINTS
  value: {{ include "etcd.clientUrl" (list . "own") | replace "POD" "$(POD_NAME)" }}
{{- include "etcd.credentials" . }}
{{- range .Values.extraEnv }}
- {{ include "etcd.withStringValue" . }}
{{- end }}
{{- end }}
