{{- if .Values.browser.enabled }}
{{- $browser := .Values.browser }}
{{- $oidc := $browser.oidc }}
{{- $name := print (include "etcd.name" .) "-browser" }}
{{- $labels := include "etcd.browserLabels" . | fromYaml }}
{{- $issuerCa := and $oidc.issuer .Values.auth.issuerCaConfigMap }}
{{- $image := dict "pullPolicy" .Values.image.pullPolicy
  "repository" ($browser.image.repository | default (print .Values.image.repository "-browser"))
  "tag" (include "etcd.text" $browser.image.tag | default (include "etcd.text" .Values.image.tag | splitList "@" | first)) }}
# Not the members' account, labels or annotations, which may give access to the archive.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  {{- include "etcd.metadata" . | nindent 2 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  {{- include "etcd.metadata" . | nindent 2 }}
  {{- if include "etcd.generatedCas" . | fromJsonArray }}{{ include "etcd.copyOfGenerated" . | nindent 2 }}{{ end }}
spec:
  # Sessions are in one process's memory.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {{ toJson $labels }}
  template:
    metadata:
      labels: {{ merge (deepCopy $labels) ($browser.podLabels | default dict) | include "etcd.strings" }}
      {{- with $browser.podAnnotations }}
      annotations: {{ include "etcd.strings" . }}
      {{- end }}
    spec:
      {{- set (include "etcd.pod" . | fromYaml) "serviceAccountName" $name | toYaml | nindent 6 }}
      containers:
        - name: browser
          {{- include "etcd.container" (dict "Chart" .Chart "Values" (dict "image" $image "resources" ($browser.resources | default dict))) | nindent 10 }}
          args:
            - --cluster-name={{ .Release.Namespace }}/{{ include "etcd.name" . }}
            {{- range $flag, $value := dict "public-url" $browser.url "oidc-issuer" $oidc.issuer "oidc-client-id" $oidc.clientId
              "oidc-scope" (join "," $oidc.scopes) "oidc-token" $oidc.token "oidc-cacert" (and $issuerCa "/etc/etcd/issuers/ca.crt") }}
            {{- if $value }}
            - {{ printf "--%s=%s" $flag (include "etcd.text" $value) | quote }}
            {{- end }}
            {{- end }}
            {{- range $parameter, $value := $oidc.parameters }}
            - {{ printf "--oidc-parameter=%s=%s" $parameter (include "etcd.text" $value) | quote }}
            {{- end }}
          env:
            - name: ConnectionStrings__etcd
              value: {{ include "etcd.connectionString" . | quote }}
            {{- with $oidc.existingSecret }}
            - name: ETCD_BROWSER_OIDC_CLIENT_SECRET
              valueFrom:
                secretKeyRef: {name: {{ include "etcd.strings" . }}, key: clientSecret}
            {{- end }}
            {{- range $browser.extraEnv }}
            - {{ include "etcd.withStringValue" . }}
            {{- end }}
          ports:
            - {name: http, containerPort: 8379}
          # Not /ready: while the cluster is unreachable, the page says why.
          {{- range $probe, $failures := dict "startupProbe" 60 "livenessProbe" 12 "readinessProbe" 3 }}
          {{ $probe }}: {httpGet: {path: /health, port: http}, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: {{ $failures }}}
          {{- end }}
      {{- with $issuerCa }}
          volumeMounts:
            - {name: issuer-ca, mountPath: /etc/etcd/issuers, readOnly: true}
      volumes:
        - name: issuer-ca
          configMap: {name: {{ include "etcd.strings" . }}}
      {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  {{- include "etcd.metadata" . | nindent 2 }}
spec:
  selector: {{ toJson $labels }}
  ports:
    - {name: http, port: 8379}
{{- if $browser.ingress.enabled }}
{{- $host := (urlParse ($browser.url | default "")).hostname }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}
  {{- include "etcd.metadata" . | nindent 2 }}
  {{- with $browser.ingress.annotations }}
  annotations: {{ include "etcd.strings" . }}
  {{- end }}
spec:
  {{- with $browser.ingress.className }}
  ingressClassName: {{ include "etcd.strings" . }}
  {{- end }}
  tls:
    - hosts: [{{ quote $host }}]
      {{- with $browser.ingress.tlsSecret }}
      secretName: {{ include "etcd.strings" . }}
      {{- end }}
  rules:
    - host: {{ quote $host }}
      http:
        paths:
          - {path: /, pathType: Prefix, backend: {service: {name: {{ $name }}, port: {name: http}}}}
{{- end }}
{{- end }}
