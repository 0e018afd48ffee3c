# The options that the chart's test submits to the API server but cannot run.
replicas: 7
fullnameOverride: store
clusterDomain: example.test
image: {tag: "1", pullSecrets: [registry]}
auth: {existingSecret: root}
tls:
  client: {issuerRef: {name: ca, kind: ClusterIssuer}, extraDnsNames: [etcd.example.test], clientCertAuth: true}
  peer: {issuerRef: {name: peers}}
persistence: {size: 40Gi, storageClass: fast}
quotaBackendBytes: 8589934592
quotaReservePercent: 20
quotaAutoDisarm: false
userLimits:
  "*": {watches: 1000000, mode: report}
  "a:b": {writeBytes: 1GiB/1h, requests: 500/1s, leases: 10}
autoCompaction: {mode: revision, retention: 1000000}
archive:
  s3: {url: "s3://bucket/prefix", endpoint: "http://127.0.0.1:9000", region: test, existingSecret: s3}
monitoring: {enabled: true, labels: {release: prometheus}}
upgrade: {force: 3, admissionPolicy: true}
networkPolicy: {enabled: true, clients: [{podSelector: {matchLabels: {app: shop}}}], metrics: [{ipBlock: {cidr: 10.0.0.0/8}}]}
resources: {limits: {memory: 1Gi}}
antiAffinity: preferred
nodeSelector: {disk: ssd}
tolerations: [{key: dedicated, operator: Exists}]
priorityClassName: high
podSecurityContext: {runAsUser: null, runAsGroup: null, fsGroup: null}
serviceAccount: {annotations: {role: archive}}
podAnnotations: {owner: platform}
podLabels: {tier: storage}
extraArgs: [--election-timeout=2000]
extraEnv: [{name: ETCD_LOG_LEVEL, value: warn}]
extraVolumes: [{name: jwt, secret: {secretName: jwt}}]
extraVolumeMounts: [{name: jwt, mountPath: /etc/jwt}]
