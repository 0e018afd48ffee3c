# Published from the AppHost. Publishing again replaces this file.
# helm upgrade --install etcd CHART --namespace store -f values.yaml
# Before that, create a Secret in store with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and set archive.s3.existingSecret to its name in your own values. For an IAM role, set serviceAccount.annotations instead.
# Before that, create the bucket of s3://backups/etcd, and set archive.s3.region in your own values.
# Before that, create the Secret store/etcd-login, with the browser's client secret in the key clientSecret.
# Before that, create the key s3-key in the Secret store/etcd-parameters, for AWS_SECRET_ACCESS_KEY.
# Before that, create the Secret shop/etcd-cart-api-sealing, with the private key of 'Cart-Api' in the key sealing.key.
fullnameOverride: etcd
replicas: 5
image:
  repository: registry.example:5000/etcd-dotnet
  tag: "1.10"
tls:
  client:
    auto: true
    plaintext: allowed
networkPolicy:
  enabled: true
autoCompaction:
  mode: revision
  retention: "1000"
archive:
  s3:
    url: s3://backups/etcd
    endpoint: https://store.example
  retentionDays: 36500
users:
  cart:
    service: Cart
    settingsPrefix: eu/config
    ownEnvironment: Canary
    environments:
      - Canary
    locks:
      - '[service]/'
    read:
      - prices/
    readWrite:
      - carts/
    namespace: shop
    serviceAccount: cart
  report:
    service: report
    ownEnvironment: Production
    locks: []
    namespace: shop
    serviceAccount: report
  team:
    owns:
      - Cart
    views:
      - report
    editSettings:
      - config/common/
    read:
      - a/
    readWrite:
      - b/
    password: false
  viewer:
    read:
      - carts/
      - it's/
    namespace: depot
    serviceAccount: identity
userLimits:
  cart:
    writeBytes: 100MiB/1h
    watches: 5
  report:
    requests: 9/1s
    mode: report
auth:
  kubernetes:
    audience: etcd.store
  issuers:
    - issuer: https://sts.example/
      audience: api://browser
      nameClaim: email
      rules:
        - claims:
            groups: "007"
          user: team
        - claims:
            roles: "true"
          user: team
browser:
  enabled: true
  url: https://etcd.example
  oidc:
    issuer: https://login.example/v2.0
    clientId: "20260131"
    existingSecret: etcd-login
    scopes:
      - email
    parameters:
      prompt: consent
    token: access
extraArgs:
  - --log-level=warn
  - --audit-log=stderr
extraEnv:
  - name: AWS_SECRET_ACCESS_KEY
    valueFrom:
      secretKeyRef:
        name: etcd-parameters
        key: s3-key
  - name: NOTE
    value: $$(A)
