{{- $members := dict "matchLabels" (include "etcd.selector" . | fromYaml) | toJson -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "etcd.name" . }}
  {{- include "etcd.metadata" . | nindent 2 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "etcd.name" . }}-headless
  # No member is ready without a quorum, so they must start together. Updates still replace one at a time.
  podManagementPolicy: Parallel
  selector: {{ $members }}
  template:
    metadata:
      labels: {{ merge (include "etcd.selector" . | fromYaml) .Values.podLabels | toJson }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- include "etcd.pod" . | nindent 6 }}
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
          {{- include "etcd.container" . | nindent 10 }}
          command: [/usr/local/bin/etcd]
          args:
            {{- include "etcd.args" . | nindent 12 }}
          env:
            {{- include "etcd.env" . | nindent 12 }}
          {{- with .Values.archive.s3.existingSecret }}
          envFrom:
            - secretRef: {name: {{ quote . }}}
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
            {{- include "etcd.tlsMount" (list . "client") | nindent 12 }}
            {{- include "etcd.tlsMount" (list . "peer") | nindent 12 }}
            {{- if .Values.archive.existingClaim }}
            - {name: archive, mountPath: /var/etcd}
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        {{- include "etcd.tlsVolume" (list . "client") | nindent 8 }}
        {{- include "etcd.tlsVolume" (list . "peer") | nindent 8 }}
        {{- with .Values.archive.existingClaim }}
        - name: archive
          persistentVolumeClaim: {claimName: {{ quote . }}}
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
