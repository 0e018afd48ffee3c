apiVersion: v1
kind: Service
metadata:
  name: {{ include "etcd.name" . }}-headless
  {{- include "etcd.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  # Members must find each other to become ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "etcd.selector" . | nindent 4 }}
  ports:
    - {name: client, port: 2379}
    - {name: peer, port: 2380}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "etcd.name" . }}
  {{- include "etcd.metadata" . | nindent 2 }}
spec:
  selector:
    {{- include "etcd.selector" . | nindent 4 }}
  ports:
    - {name: client, port: 2379}
