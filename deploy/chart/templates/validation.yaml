{{- /* Rules that span several values. The schema could express most, but not with a readable error. */}}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,51}$" (include "etcd.name" .)) }}
{{- fail "the name must be a DNS label of at most 52 characters; set fullnameOverride" }}
{{- end }}
{{- range and .Release.IsUpgrade (not (include "etcd.live" . | fromJson)) (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items | default list }}
{{- if eq (toJson .spec.selector.matchLabels) (include "etcd.selector" $ | fromYaml | toJson) }}
{{- fail (printf "another name would replace all members with an empty cluster; set fullnameOverride=%s" .metadata.name) }}
{{- end }}
{{- end }}
{{- range $port, $tls := .Values.tls }}
{{- if and $tls.existingSecret $tls.issuerRef }}
{{- fail (printf "tls.%s takes either existingSecret or issuerRef" $port) }}
{{- end }}
{{- end }}
{{- if and .Values.tls.client.clientCertAuth (not (include "etcd.tlsSecret" (list . "client"))) }}
{{- fail "tls.client.clientCertAuth needs existingSecret or issuerRef" }}
{{- end }}
{{- if and .Values.tls.client.extraDnsNames (not (or .Values.tls.client.issuerRef (include "etcd.autoTls" .))) }}
{{- fail "tls.client.extraDnsNames needs auto or issuerRef" }}
{{- end }}
{{- if and .Values.join.existingSecret (include "etcd.tlsSecret" (list . "peer")) }}
{{- fail "set either join.existingSecret or tls.peer" }}
{{- end }}
{{- if and .Values.auth.existingSecret (not .Values.auth.enabled) }}
{{- fail "auth.existingSecret needs auth.enabled" }}
{{- end }}
{{- if and (eq .Values.autoCompaction.mode "revision") (regexMatch "[hms]" (toString .Values.autoCompaction.retention)) }}
{{- fail "autoCompaction.retention must be a number in revision mode" }}
{{- end }}
{{- with .Values.networkPolicy }}
{{- if and (or .clients .metrics .browser .meshPorts) (not .enabled) }}
{{- fail "networkPolicy.clients, metrics, browser or meshPorts needs networkPolicy.enabled" }}
{{- end }}
{{- end }}
{{- with .Values.archive }}
{{- if kindIs "bool" .autoRestore }}
{{- fail "archive.autoRestore no longer exists. Delete it from your values. In place of --reuse-values, which keeps the previous chart's defaults, pass: --reset-then-reuse-values --set archive.autoRestore=null" }}
{{- end }}
{{- if and .s3.url .existingClaim }}
{{- fail "archive takes either s3.url or existingClaim" }}
{{- end }}
{{- if and (or .s3.endpoint .s3.region .s3.existingSecret) (not .s3.url) }}
{{- fail "archive.s3 needs a url" }}
{{- end }}
{{- $hasArchive := or .s3.url .existingClaim (include "etcd.extraVariables" $ | fromJsonArray | has "ETCD_ARCHIVE") }}
{{- if and $hasArchive .none }}
{{- fail "archive.none contradicts the archive that the values name. To use that, add: --set archive.none=false" }}
{{- else if not (or $hasArchive .none) }}
{{- fail "The cluster needs a continuous backup: set archive.s3.url or archive.existingClaim. To run without one, add: --set archive.none=true" }}
{{- end }}
{{- end }}
