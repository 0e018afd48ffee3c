# Adds a continuous backup, which "etcd recover" restores if all volumes are lost. Copy it to compose.override.yaml (docs/deploy.md).
services:
  etcd-0: &archive
    environment:
      ETCD_ARCHIVE: /var/etcd/archive
    volumes: ["etcd-archive:/var/etcd"]
  etcd-1: *archive
  etcd-2: *archive

volumes:
  # External, so that "down --volumes" keeps it.
  etcd-archive: {external: true}
