# What the user brings: a volume for backups, and a service as in docs/kubernetes.md.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: archive, namespace: store}
spec: {accessModes: [ReadWriteMany], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: orders, namespace: shop}
automountServiceAccountToken: false
---
apiVersion: v1
kind: Service
metadata: {name: orders, namespace: shop}
spec: {selector: {app: orders}, ports: [{port: 8080}], publishNotReadyAddresses: true}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: orders, namespace: shop}
spec:
  # The test starts it after the members, since nothing here restarts a container that exits.
  replicas: 0
  selector: {matchLabels: {app: orders}}
  template:
    metadata: {labels: {app: orders}}
    spec:
      serviceAccountName: orders
      securityContext: {runAsNonRoot: true, runAsUser: 1654, runAsGroup: 1654, fsGroup: 1654, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: orders
          image: orders
          command: [dotnet, Orders.dll, "--urls=http://0.0.0.0:8080"]
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          env:
            - name: ConnectionStrings__etcd
              valueFrom: {secretKeyRef: {name: etcd-user-orders, key: connectionString}}
          volumeMounts: [{name: etcd, mountPath: /var/run/secrets/etcd, readOnly: true}]
      volumes:
        - name: etcd
          projected: {sources: [{serviceAccountToken: {audience: etcd.store, path: token}}]}
