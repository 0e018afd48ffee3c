# Like all-values.yaml, for the options that exclude those.
tls:
  client: {auto: true, plaintext: allowed, caVersions: [2, 1], extraDnsNames: [etcd.example.test]}
archive: {existingClaim: archive}
networkPolicy: {enabled: true, browser: [{podSelector: {matchLabels: {app: proxy}}}]}
podAnnotations: {role: archive-role}
users:
  # ServiceGrantTests declares these three in an AppHost. Both must give service-grants.txt.
  cart: {service: Cart, environments: [Local], ownEnvironment: Local, settingsPrefix: a/b, locks: ["[Service]/", "5% off"], read: ["x,y"], serviceAccount: cart}
  shop: {service: Shop, environments: [Local], readWrite: ["ü:$(A)"], passwordVersions: [2, 1], namespace: default}
  team: {owns: [Cart, Ext], views: [Shop, Cart], password: false}
  editors: {editSettings: [config/], password: false}
auth:
  kubernetes: {audience: store, issuer: "https://cluster.example.test"}
  issuerCaConfigMap: login
  issuers:
    - {issuer: "https://login.example.test", audience: "20260131", nameClaim: email, rules: [{claims: {groups: 7}, user: editors}]}
browser:
  enabled: true
  url: https://etcd.example.test
  oidc: {issuer: "https://login.example.test", clientId: 20260131, existingSecret: login, scopes: [email], parameters: {audience: etcd}, token: id}
  ingress: {enabled: true, className: public, tlsSecret: browser, annotations: {timeout: 3600}}
  extraEnv: [{name: A, value: 1}]
  podAnnotations: {a: 1}
  podLabels: {a: 1}
