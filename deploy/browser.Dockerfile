# The key browser (docs/deploy.md). Build from the repository's root:
#   docker build -f deploy/browser.Dockerfile --build-arg COMMIT=$(git rev-parse HEAD) -t etcd-dotnet-browser:0.5.0 .
ARG SDK_IMAGE=mcr.microsoft.com/dotnet/sdk:11.0-resolute
# "extra" has the time zones that schedules name.
ARG BASE_IMAGE=mcr.microsoft.com/dotnet/aspnet:11.0-resolute-chiseled-extra

FROM ${SDK_IMAGE} AS build
ARG COMMIT=unknown
COPY . /source
RUN dotnet publish /source/packages/Etcd.Browser -c Release -p:SourceRevisionId=$COMMIT -o /programs

# To skip the build, replace this stage with the published project: --build-context programs=DIRECTORY
FROM scratch AS programs
COPY --from=build /programs /

FROM ${BASE_IMAGE}
ARG COMMIT=unknown
LABEL org.opencontainers.image.title="etcd-dotnet-browser" \
      org.opencontainers.image.version="0.5.0" \
      org.opencontainers.image.revision="${COMMIT}" \
      org.opencontainers.image.description="A web UI for etcd" \
      org.opencontainers.image.licenses="MIT"
COPY --from=programs / /app
COPY LICENSE NOTICE /usr/share/doc/etcd-dotnet-browser/
ENV ASPNETCORE_HTTP_PORTS=
USER 65532:65532
WORKDIR /app
EXPOSE 8379
ENTRYPOINT ["dotnet", "/app/Etcd.Browser.dll", "--listen", "http://[::]:8379"]
