{{- /* Rendered only when replicas decreases, so that no other upgrade depends on a healthy cluster. */}}
{{- if include "etcd.isShrinking" . }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "etcd.name" . }}-shrink
  {{- include "etcd.metadata" . | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  # Below Helm's default timeout: the job must not remove members after the upgrade has failed.
  activeDeadlineSeconds: 240
  template:
    metadata:
      {{- include "etcd.podMetadata" (list . "etcd.shrinkLabels") | nindent 6 }}
    spec:
      {{- include "etcd.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        # Named like the members' container, because annotations such as AppArmor's refer to it.
        - name: etcd
          {{- include "etcd.container" . | nindent 10 }}
          command: [/usr/local/bin/etcdctl]
          args: [member, shrink, --keep, {{ include "etcd.eachMember" (list . "POD") | quote }}]
          env:
            - name: ETCDCTL_ENDPOINTS
              value: {{ include "etcd.endpoints" . }}
            {{- include "etcd.credentials" . | nindent 12 }}
          volumeMounts:
            {{- include "etcd.tlsMount" (list . "client") | nindent 12 }}
      volumes:
        {{- include "etcd.tlsVolume" (list . "client") | nindent 8 }}
{{- end }}
