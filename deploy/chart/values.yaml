# 1, 3, 5 or 7. Change it with "helm upgrade", not with "kubectl scale".
replicas: 3

image:
  # Build deploy/Dockerfile, and push it to your registry.
  repository: etcd-dotnet
  # Defaults to the chart's appVersion. May end in @sha256:DIGEST. Keep the quotes: YAML reads 2.0 as 2.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# The NAME of the chart's objects. It is part of the members' stored peer URLs, so do not change it after the installation.
fullnameOverride: ""
# Also part of the stored peer URLs: do not change it after the installation.
clusterDomain: cluster.local

auth:
  # Setting this to false later does not disable authentication; "etcdctl auth disable" does.
  enabled: true
  # A Secret with root's password in the key "password". If empty, the chart generates one.
  existingSecret: ""
  # For users with a serviceAccount.
  kubernetes:
    # The audience of their tokens. If empty, NAME.NAMESPACE.
    audience: ""
    # The cluster's public issuer URL, if members cannot get the signing keys from the API server.
    issuer: ""
  # OpenID Connect providers, with issuer, audience, rules, and optionally nameClaim and keysUrl (docs/auth.md#external-tokens).
  issuers: []
  # A ConfigMap with the CAs of these providers in the key "ca.crt". If empty, the system's roots.
  issuerCaConfigMap: ""

# Users by name. Each gets the Secret NAME-user-USER, with a connection string. Once this is set, even to {}, the members delete managed
# users that it does not list. There is no default; the values below are examples.
#users:
  #orders:
    # Grants the permissions of a service with this application name or ServiceName. The service registers under the user's name.
    #service: Orders
    # Settings layers beyond Development, Staging and Production.
    #environments: [Testing]
    # The environment whose layer SERVICE@ENVIRONMENT it reads, Production by default. Required if several users have the same service.
    #ownEnvironment: Staging
    # Replaces config/.
    #settingsPrefix: settings/
    # Prefixes of the names of its locks, elections, schedules and partitions; for a service, ["[service]/"] by default. End each with a slash,
    # because [service] alone also covers OrdersArchive. With [""], the user can revoke any other's lock.
    #locks: [customers/]
    # Further prefixes to read.
    #read: [prices/]
    # Further prefixes to read and write.
    #readWrite: [orders/]
    # Makes the user a team that changes these services' settings, and operates their locks and jobs.
    #owns: [Orders]
    # Services whose settings, locks and jobs it only reads.
    #views: [Billing]
    # Allows changing these settings, with their history and rollouts, and reading all status reports. config/ includes every service's secrets.
    #editSettings: [config/common/]
    # Holds the user's Secret and service account, and must exist. The default is the release's.
    #namespace: shop
    # The account whose tokens sign in as this user.
    #serviceAccount: orders
    # Whether the user has a generated password. The default is true, unless it has a serviceAccount.
    #password: false
    # The generated passwords. The first is handed out, and all work.
    #passwordVersions: [1]
    # Your own password instead, in the key "password" of a Secret in the release's namespace.
    #existingSecret: orders-password
    # false deletes the user, also with --reuse-values. If you add it again, it has its old password, unless you have deleted the Secrets
    # NAME-password-USER-VERSION.
    #enabled: true

# Writes the audit log to the members' standard output, unless extraArgs or extraEnv gives it another place.
audit:
  enabled: true

# The web UI. It has no credentials of its own: people sign in with single sign-on, or with their etcd password.
browser:
  enabled: false
  # Build deploy/browser.Dockerfile. If empty, the members' repository with "-browser" appended, and their tag.
  image: {repository: "", tag: ""}
  # The address that people open, such as https://etcd.example.com. Register URL/signin-oidc with the provider.
  url: ""
  # Single sign-on (docs/browser.md#single-sign-on). List the provider in auth.issuers too.
  oidc:
    issuer: ""
    clientId: ""
    # A Secret with the key "clientSecret". Empty for a public client.
    existingSecret: ""
    # If empty: profile, email and, if the provider supports it, offline_access.
    scopes: []
    # Further parameters of the sign-in request, such as {audience: etcd}.
    parameters: {}
    # Which token the members get: access or id. If empty, access.
    token: ""
  # An Ingress for the url. It must pass WebSockets, and its connection to the pod is not encrypted.
  ingress: {enabled: false, className: "", tlsSecret: "", annotations: {}}
  resources:
    requests: {cpu: 50m, memory: 256Mi}
  podAnnotations: {}
  podLabels: {}
  extraEnv: []

# Members derive mutual TLS from the join secret, unless tls.peer gives them a certificate. Choose when you install, because members
# that differ cannot connect to each other.
join:
  # A Secret with at least 16 random characters in the key "secret". If empty, the chart generates one.
  existingSecret: ""

# To bring your own certificate for a port, name either a Secret with tls.crt, tls.key and ca.crt, or a cert-manager issuer that provides ca.crt.
# A certificate must cover *.NAME-headless.NAMESPACE.svc.CLUSTER_DOMAIN, for both server and client authentication.
tls:
  client:
    # Without a certificate of yours, the members issue and renew their own, from a CA that the chart generates. That is the default; false
    # serves only plaintext instead, including passwords and tokens.
    #auto: false
    # To move a running cluster to TLS, go through these in turn. preferred: members serve both protocols, and connection strings have http.
    # allowed: connection strings have https. refused: members serve only TLS.
    plaintext: refused
    # The generated CAs, which last 20 years. The first issues, and clients trust all. To rotate: [1, 2], then [2, 1], then [2].
    caVersions: [1]
    # Instead of those, a Secret with a CA in tls.crt and tls.key.
    existingCaSecret: ""
    # Further CA certificates for clients to trust, in PEM. Needed where the chart cannot read the CA, as with Argo CD.
    caBundle: ""
    # A Secret with your own certificate.
    existingSecret: ""
    # A cert-manager issuer instead, such as {name: my-ca, kind: ClusterIssuer}
    issuerRef: {}
    # Further names for the certificates of auto or cert-manager.
    extraDnsNames: []
    # Require clients to present a certificate signed by ca.crt.
    clientCertAuth: false
  peer:
    existingSecret: ""
    issuerRef: {}

# Kubernetes does not allow changes to these after the installation. To expand a volume, edit its claim.
persistence:
  # Five times the quota leaves room for the WAL and for a restore.
  size: 10Gi
  # If empty, the default storage class.
  storageClass: ""

# The size limit of the store.
quotaBackendBytes: 2147483648

# The last part of the quota takes only leases and small leased writes, so that locks survive a full store. 0 turns that off.
quotaReservePercent: 10

# Disarms the NOSPACE alarm once there is room.
quotaAutoDisarm: true

# Limits by user, on each member; "*" is every caller except root (docs/sizing.md#limits-per-user). For example:
# {orders: {writeBytes: 100MiB/1h, requests: 500/1s, watches: 1000, leases: 100, mode: report}}
userLimits: {}

autoCompaction:
  # periodic or revision
  mode: periodic
  # A duration or a number of revisions. 0 keeps all history.
  retention: 1h

# Continuous backup. Set one of s3.url, existingClaim and none.
archive:
  # Run without a backup.
  none: false
  s3:
    # s3://bucket/prefix
    url: ""
    # For a store other than Amazon's.
    endpoint: ""
    region: ""
    # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. For an IAM role, use serviceAccount.annotations instead.
    existingSecret: ""
  # A ReadWriteMany claim, mounted at /var/etcd. The archive is /var/etcd/archive.
  existingClaim: ""
  # How far back the archive reaches.
  retentionDays: 30

monitoring:
  # Creates a PodMonitor and a PrometheusRule. Needs the Prometheus Operator.
  enabled: false
  # The labels by which your Prometheus selects them.
  labels: {}

# An upgrade that would cost the quorum or lock clients out is refused.
upgrade:
  # To override a refusal, the number that it names. That is the StatefulSet's generation, so it applies only once.
  force: 0
  # The same for locking clients out. That number is the release's revision.
  allowLockout: 0
  # Has the API server check all changes to the StatefulSet. Needs Kubernetes 1.30, and permission to create cluster-wide
  # ValidatingAdmissionPolicies. true, false or auto: only where the chart cannot see the cluster but is told that it has them, as by Argo CD.
  admissionPolicy: auto

# Limits incoming connections. Only members reach the peer port. The lists take the "from" entries of a NetworkPolicy.
networkPolicy:
  enabled: false
  # Who reaches the client port. If empty, the pods of this namespace and of the users' namespaces.
  clients: []
  # Who reaches the metrics port, which needs no credentials. If empty, the pods of all namespaces.
  metrics: []
  # Who reaches the browser, such as your ingress controller. If empty, only "kubectl port-forward".
  browser: []
  # The ports of a service mesh's tunnels, such as [15008] for Istio's ambient mode. All clients, and those listed in metrics, may use them, and
  # so reach every port: restrict that with the mesh's own policies. Istio probes from 169.254.7.127/32, which metrics and browser may have to list.
  meshPorts: []

# "required" needs a node per member. "preferred" lets members share a node, whose failure can then cost the quorum.
antiAffinity: required
nodeSelector: {}
tolerations: []
priorityClassName: ""

# No CPU limit, because throttling delays heartbeats and causes elections.
resources:
  requests:
    cpu: 100m
    memory: 512Mi
  # Recommended: a member sizes its caches and queues from this limit, and otherwise from its node's memory. Request as much.
  # There is no default, because an existing store may not fit. It needs 4 times etcd_server_memory_index_bytes plus 96 MiB.
  #limits: {memory: 1Gi}

# Where the platform assigns the ids, as OpenShift does, set them to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

serviceAccount:
  annotations: {}

# Also for the job that shrinks the cluster. A sidecar that they inject must be a native one, or that job never completes.
podAnnotations: {}
# Also for that job.
podLabels: {}

# Further server flags, such as --election-timeout=2000.
extraArgs: []
# Further variables of the members.
extraEnv: []
# Further volumes of the members.
extraVolumes: []
extraVolumeMounts: []
