{{- $name := include "etcd.name" . }}
{{- range $port, $tls := .Values.tls }}
{{- if $tls.issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-{{ $port }}
  {{- include "etcd.metadata" $ | nindent 2 }}
spec:
  secretName: {{ include "etcd.tlsSecret" (list $ $port) }}
  issuerRef: {{ include "etcd.strings" $tls.issuerRef }}
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  usages: [digital signature, server auth, client auth]
  # No common name: with client certificate authentication, it would count as a user.
  subject:
    organizations: [{{ $name }}]
  dnsNames:
    - "*.{{ include "etcd.domain" $ }}"
    {{- if eq $port "client" }}
    {{- range include "etcd.serviceHosts" $ | splitList "," }}
    - {{ quote . }}
    {{- end }}
    {{- end }}
{{- end }}
{{- end }}
