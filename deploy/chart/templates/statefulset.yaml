{{- include "etcd.requireNoLockout" . -}}
{{- include "etcd.requireSpareMember" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "etcd.name" . }}
  {{- include "etcd.metadata" . | nindent 2 }}
  {{- with include "etcd.requireCheckedDefaults" . }}{{ nindent 2 . }}{{ end }}
  annotations:
    etcd-dotnet/pod-checksum: {{ include "etcd.podChecksum" . | quote }}
    {{- with include "etcd.accessAnnotations" . | fromJson }}{{ toYaml . | nindent 4 }}{{ end }}
    {{- /* For the admission policy. When Helm shrinks the cluster, its hook has removed the surplus members. */}}
    {{- if include "etcd.isShrinking" . }}
    etcd-dotnet/force: {{ (include "etcd.live" . | fromJson).metadata.generation | int | quote }}
    {{- else if int .Values.upgrade.force }}
    etcd-dotnet/force: {{ int .Values.upgrade.force | quote }}
    {{- end }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "etcd.name" . }}-headless
  # No member is ready without a quorum, so they must start together. For its effect on updates, see _upgrade.tpl.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "etcd.selector" . | nindent 6 }}
  template:
    {{- include "etcd.member" . | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ include "etcd.strings" . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
