{{/* TLS on the client port. */}}

{{/* Not empty if the members issue their own certificates. They do if the values give them none, and do not ask for plaintext. */}}
{{- define "etcd.autoTls" -}}
{{ if dig "auto" (include "etcd.tlsSecret" (list . "client") | empty) .Values.tls.client }}true{{ end }}
{{- end }}

{{/* The stage of the move to TLS: the value tls.client.plaintext, or "only" without a certificate. */}}
{{- define "etcd.plaintext" -}}
{{ if or (include "etcd.autoTls" .) (include "etcd.tlsSecret" (list . "client")) }}{{ .Values.tls.client.plaintext }}{{ else }}only{{ end }}
{{- end }}

{{/* (list ROOT USE): the client URL of the pod named POD, for its "own" etcdctl, for "clients", or as "advertised". They change in this order. */}}
{{- define "etcd.clientUrl" -}}
{{- $http := get (dict "own" (list "only") "clients" (list "only" "preferred") "advertised" (list "only" "preferred" "allowed")) (last .) -}}
{{ has (include "etcd.plaintext" (first .)) $http | ternary "http" "https" }}://POD.{{ include "etcd.domain" (first .) }}:2379
{{- end }}

{{- define "etcd.listenUrls" -}}
{{ $urls := dict "only" "http://0.0.0.0:2379" "refused" "https://0.0.0.0:2379" -}}
{{ get $urls (include "etcd.plaintext" .) | default (print $urls.only "," $urls.refused) }}
{{- end }}

{{/* The names by which clients reach any member, comma-separated. localhost is for "kubectl port-forward". */}}
{{- define "etcd.serviceHosts" -}}
{{- $host := print (include "etcd.name" .) "." .Release.Namespace -}}
{{ include "etcd.name" . }},{{ $host }},{{ $host }}.svc,{{ $host }}.svc.{{ .Values.clusterDomain }},localhost
{{- range .Values.tls.client.extraDnsNames }},{{ include "etcd.text" . }}{{ end }}
{{- end }}

{{/* The names of the generated CAs' Secrets, as JSON. */}}
{{- define "etcd.generatedCas" -}}
{{- $names := list }}
{{- if and (include "etcd.autoTls" .) (not .Values.tls.client.existingCaSecret) }}
{{- range .Values.tls.client.caVersions }}{{ $names = append $names (printf "%s-ca-%d" (include "etcd.name" $) (int .)) }}{{ end }}
{{- end }}
{{- toJson $names }}
{{- end }}

{{- define "etcd.issuingCaSecret" -}}
{{ include "etcd.text" .Values.tls.client.existingCaSecret | default (include "etcd.generatedCas" . | fromJsonArray | first) }}
{{- end }}

{{/* The certificates of a PEM text, as JSON. */}}
{{- define "etcd.certificates" -}}
{{ regexFindAll "-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----" (replace "\r" "" .) -1 | default list | toJson }}
{{- end }}

{{/* The CAs that clients trust, in PEM, with the issuing one first. Empty if the chart hands out none. */}}
{{- define "etcd.caBundle" -}}
{{- $tls := .Values.tls.client }}
{{- $pem := "" }}
{{- range include "etcd.generatedCas" . | fromJsonArray }}
{{- $pem = print $pem (index (include "etcd.generated" $ | fromJson) . "tls.crt" | b64dec) }}
{{- end }}
{{- with $tls.existingCaSecret }}{{ $pem = include "etcd.existingEntry" (list $ . "tls.crt") }}{{ end }}
{{- $supplied := and (or .Values.users .Values.browser.enabled) (include "etcd.tlsSecret" (list . "client")) }}
{{- with $supplied }}{{ $pem = lookup "v1" "Secret" $.Release.Namespace . | dig "data" "ca.crt" "" | b64dec }}{{ end }}
{{- range include "etcd.certificates" (print $pem ($tls.caBundle | default "")) | fromJsonArray | uniq }}
{{- print . "\n" }}
{{- else }}
{{- if or (include "etcd.autoTls" .) $supplied }}{{ fail "the chart cannot read the CA that clients must trust: put its certificate in tls.client.caBundle" }}{{ end }}
{{- end }}
{{- end }}

{{/* A connection string without credentials. */}}
{{- define "etcd.connectionString" -}}
Endpoints={{ include "etcd.endpoints" . }}
{{- if include "etcd.endpoints" . | hasPrefix "https" }};CaData={{ include "etcd.caBundle" . | b64enc }}{{ end }}
{{- end }}
