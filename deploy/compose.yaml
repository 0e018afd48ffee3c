# Three members with TLS, authentication, an audit log and a continuous backup. They need a .env file beside this one (docs/deploy.md).
# With ETCD_KEEP_SCHEME=http in it, they serve plaintext clients too.
name: etcd

x-environment: &environment
  ETCD_AUTO_BOOTSTRAP: "true"
  ETCD_INITIAL_CLUSTER: etcd-0=https://etcd-0:2380,etcd-1=https://etcd-1:2380,etcd-2=https://etcd-2:2380
  ETCD_INITIAL_ROOT_PASSWORD: ${ETCD_ROOT_PASSWORD:?set it in .env}
  ETCD_JOIN_SECRET: ${ETCD_JOIN_SECRET:?set it in .env, to at least 16 random characters}
  ETCD_ISSUING_CA: >-
    ${ETCD_ISSUING_CA:?TLS needs a CA. Append the output of 'docker run --rm ${ETCD_IMAGE:-etcd-dotnet:0.5.0} etcdctl make-ca' to .env.
    If the cluster already has clients, also add ETCD_KEEP_SCHEME=http, or they are cut off. Then update one member at a time, as with
    'docker compose up --wait etcd-0'. Once the clients use https and the CA, remove ETCD_KEEP_SCHEME and update each member again}
  ETCD_ARCHIVE: ${ETCD_ARCHIVE_VOLUME:+/var/etcd/archive}
  ETCD_AUDIT_LOG: ${ETCD_AUDIT_LOG-stdout}
  ETCD_DATA_DIR: /var/lib/etcd/data
  ETCD_LISTEN_CLIENT_URLS: ${ETCD_KEEP_SCHEME:-https}://0.0.0.0:2379${ETCD_KEEP_SCHEME:+,https://0.0.0.0:2379}
  ETCD_LISTEN_PEER_URLS: https://0.0.0.0:2380
  ETCD_LISTEN_METRICS_URLS: http://0.0.0.0:2381
  ETCD_AUTO_COMPACTION_RETENTION: 1h
  # Locks and leases survive a full store (docs/sizing.md#keep-locks-working-in-a-full-store).
  ETCD_QUOTA_RESERVE_PERCENT: ${ETCD_QUOTA_RESERVE_PERCENT:-10}
  ETCD_QUOTA_AUTO_DISARM: "true"
  ETCD_USER_LIMITS: ${ETCD_USER_LIMITS:-}
  # Variables without a value come from .env, if it has them.
  ETCD_ISSUED_CERT_HOSTS:
  ETCD_AUTH_ISSUERS:
  # For "docker compose exec etcd-0 etcdctl".
  ETCDCTL_CACERT_DATA:
  ETCDCTL_USER: root
  ETCDCTL_PASSWORD: ${ETCD_ROOT_PASSWORD}

x-required: >-
  ${ETCD_ARCHIVE_VOLUME?the cluster needs a continuous backup. Run 'docker volume create etcd-archive', and add
  ETCD_ARCHIVE_VOLUME=etcd-archive to .env. For no backup, or to keep that of your compose.override.yaml, add ETCD_ARCHIVE_VOLUME= instead}

# Without an archive, this is an empty anonymous volume.
x-archive: &archive ${ETCD_ARCHIVE_VOLUME:+etcd-archive:}/var/etcd

# No depends_on between members: a new cluster waits for all of them.
x-member: &member
  image: ${ETCD_IMAGE:-etcd-dotnet:0.5.0}
  restart: unless-stopped
  stop_grace_period: 30s
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]
  # The audit log goes here too, and Docker's default never rotates.
  logging: {driver: json-file, options: {max-size: 100m, max-file: "10"}}
  healthcheck:
    test: [CMD, etcd, probe, "http://127.0.0.1:2381/readyz"]
    interval: 5s
    timeout: 6s
    retries: 3
    start_period: 10m

services:
  etcd-0:
    <<: *member
    environment:
      <<: *environment
      ETCD_NAME: etcd-0
      ETCD_ADVERTISE_CLIENT_URLS: ${ETCD_KEEP_SCHEME:-https}://etcd-0:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://etcd-0:2380
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["data-0:/var/lib/etcd", *archive]

  etcd-1:
    <<: *member
    environment:
      <<: *environment
      ETCD_NAME: etcd-1
      ETCD_ADVERTISE_CLIENT_URLS: ${ETCD_KEEP_SCHEME:-https}://etcd-1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://etcd-1:2380
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["data-1:/var/lib/etcd", *archive]

  etcd-2:
    <<: *member
    environment:
      <<: *environment
      ETCD_NAME: etcd-2
      ETCD_ADVERTISE_CLIENT_URLS: ${ETCD_KEEP_SCHEME:-https}://etcd-2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://etcd-2:2380
    ports: ["127.0.0.1:32379:2379"]
    volumes: ["data-2:/var/lib/etcd", *archive]

  # It has no credentials of its own: people sign in.
  browser:
    profiles: [browser]
    image: ${ETCD_BROWSER_IMAGE:-etcd-dotnet-browser:0.5.0}
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    security_opt: [no-new-privileges]
    environment:
      ConnectionStrings__etcd: >-
        Endpoints=https://etcd-0:2379,https://etcd-1:2379,https://etcd-2:2379;
        ${ETCDCTL_CACERT_DATA:+CaData=${ETCDCTL_CACERT_DATA}}
      ETCD_BROWSER_PUBLIC_URL:
      ETCD_BROWSER_OIDC_ISSUER:
      ETCD_BROWSER_OIDC_CACERT:
      ETCD_BROWSER_OIDC_CLIENT_ID:
      ETCD_BROWSER_OIDC_CLIENT_SECRET:
      ETCD_BROWSER_OIDC_SCOPE:
      ETCD_BROWSER_OIDC_PARAMETER:
      ETCD_BROWSER_OIDC_TOKEN:
    ports: ["127.0.0.1:8379:8379"]

volumes:
  data-0:
  data-1:
  data-2:
  # External, so that "down --volumes" keeps it.
  etcd-archive:
    external: true
    name: ${ETCD_ARCHIVE_VOLUME:-etcd-archive}
