{{/* The template of the members' pods. */}}
{{- define "etcd.member" -}}
{{- $members := dict "matchLabels" (include "etcd.selector" . | fromYaml) | toJson -}}
metadata:
  {{- include "etcd.podMetadata" (list . "etcd.selector") | nindent 2 }}
spec:
  {{- include "etcd.pod" . | nindent 2 }}
  affinity:
    podAntiAffinity:
      {{- if eq .Values.antiAffinity "required" }}
      requiredDuringSchedulingIgnoredDuringExecution:
        - {topologyKey: kubernetes.io/hostname, labelSelector: {{ $members }}}
      {{- end }}
      preferredDuringSchedulingIgnoredDuringExecution:
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - weight: 100
          podAffinityTerm: {topologyKey: {{ . }}, labelSelector: {{ $members }}}
        {{- end }}
  containers:
    - name: etcd
      {{- include "etcd.container" . | nindent 6 }}
      command: [/usr/local/bin/etcd]
      args:
        {{- include "etcd.args" . | nindent 8 }}
      env:
        {{- include "etcd.env" . | nindent 8 }}
      {{- with .Values.archive.s3.existingSecret }}
      envFrom:
        - secretRef: {name: {{ include "etcd.strings" . }}}
      {{- end }}
      ports:
        - {name: client, containerPort: 2379}
        - {name: peer, containerPort: 2380}
        - {name: metrics, containerPort: 2381}
      # /livez needs no quorum: a restart does not help a member that waits for the others.
      startupProbe:
        httpGet: {path: /livez, port: metrics}
        periodSeconds: 2
        timeoutSeconds: 5
        failureThreshold: 300
      livenessProbe:
        httpGet: {path: /livez, port: metrics}
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      readinessProbe:
        httpGet: {path: /readyz, port: metrics}
        periodSeconds: 3
        timeoutSeconds: 5
        failureThreshold: 3
      volumeMounts:
        - {name: data, mountPath: /var/lib/etcd}
        {{- include "etcd.tlsMount" (list . "client") | nindent 8 }}
        {{- include "etcd.tlsMount" (list . "peer") | nindent 8 }}
        {{- range $name, $_ := include "etcd.accessVolumes" . | fromYaml }}
        - {name: {{ $name }}, mountPath: /etc/etcd/{{ $name }}, readOnly: true}
        {{- end }}
        {{- if .Values.archive.existingClaim }}
        - {name: archive, mountPath: /var/etcd}
        {{- end }}
        {{- range .Values.extraVolumeMounts }}
        - {{ toJson . }}
        {{- end }}
  volumes:
    {{- include "etcd.tlsVolume" (list . "client") | nindent 4 }}
    {{- include "etcd.tlsVolume" (list . "peer") | nindent 4 }}
    {{- range $name, $source := include "etcd.accessVolumes" . | fromYaml }}
    - {{ set $source "name" $name | toJson }}
    {{- end }}
    {{- with .Values.archive.existingClaim }}
    - name: archive
      persistentVolumeClaim: {claimName: {{ include "etcd.strings" . }}}
    {{- end }}
    {{- range .Values.extraVolumes }}
    - {{ toJson . }}
    {{- end }}
{{- end }}
