# etcd, etcdctl and etcdutl as native programs (docs/deploy.md). Build from the repository's root:
#   docker build -f deploy/Dockerfile --build-arg COMMIT=$(git rev-parse HEAD) -t etcd-dotnet:0.5.0 .
ARG SDK_IMAGE=mcr.microsoft.com/dotnet/sdk:11.0-resolute-aot
# Needs OpenSSL, CA certificates, and a glibc at least as new as the SDK image's.
ARG BASE_IMAGE=mcr.microsoft.com/dotnet/runtime-deps:11.0-resolute-chiseled

FROM ${SDK_IMAGE} AS build
ARG COMMIT=unknown
COPY . /source
RUN mkdir /programs && tar -xzf "$(SourceRevisionId=$COMMIT bash /source/tools/archive)" --strip-components=1 -C /programs

# To skip the build, replace this stage with an unpacked archive: --build-context programs=DIRECTORY
FROM scratch AS programs
COPY --from=build /programs /

FROM ${BASE_IMAGE} AS base

FROM base
ARG COMMIT=unknown
LABEL org.opencontainers.image.title="etcd-dotnet" \
      org.opencontainers.image.version="0.5.0" \
      org.opencontainers.image.revision="${COMMIT}" \
      org.opencontainers.image.description="An etcd v3 server written in C#" \
      org.opencontainers.image.licenses="MIT"
# A new named volume inherits the owner of its mount point. The base image has no mkdir, so copy an empty directory.
COPY --from=base --chown=65532:65532 /tmp /var/lib/etcd
COPY --from=base --chown=65532:65532 /tmp /var/etcd
COPY --from=programs /etcd /etcdctl /etcdutl /usr/local/bin/
COPY LICENSE NOTICE /usr/share/doc/etcd-dotnet/
COPY --from=programs /third-party-notices /usr/share/doc/etcd-dotnet/third-party-notices
# Restores unpack the whole store. The volume has room for that, and is writable when the root file system is not.
ENV TMPDIR=/var/lib/etcd
USER 65532:65532
WORKDIR /var/lib/etcd
EXPOSE 2379 2380
# No ENTRYPOINT, as in the official image: a command starts with the program's name.
CMD ["/usr/local/bin/etcd"]
