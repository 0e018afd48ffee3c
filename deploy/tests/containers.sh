# shellcheck shell=bash
# Source this first. It restarts the script in its own network, mount and PID namespaces, with a private podman and no route out.
# Afterwards the working directory is the repository's root, $work is a temporary directory, and the programs are on the PATH.
#   ETCD_PROGRAMS   an unpacked Linux archive, or "debug" for the last ordinary build; by default, tools/archive builds an archive
set -euo pipefail
shopt -s inherit_errexit

step() { printf '%4d s  %s\n' "$SECONDS" "$*"; }

fail() {
  echo "FAILED: $*" >&2
  exit 1
}

need() {
  local program
  for program; do command -v "$program" >/dev/null || fail "$program is missing: see docs/internals/platform-tests.md"; done
}

# eventually COMMAND...: repeats the command until it succeeds. Bash ignores set -e in it, so a function must chain its checks with &&.
eventually() {
  local deadline=$((SECONDS + 180))
  until "$@" &>"$work/attempt"; do
    ((SECONDS < deadline)) || fail "timed out: $*: $(<"$work/attempt")"
    sleep 0.3
  done
}

# refuses PATTERN COMMAND...: the command must fail with an error that matches.
refuses() {
  local output
  ! output=$("${@:2}" 2>&1) || fail "succeeded: ${*:2}"
  grep -qE -- "$1" <<<"$output" || fail "expected '$1' from ${*:2}: $output"
}

# No registry is reachable, so this machine's libraries stand in for the base image.
import_base_image() {
  local libraries
  libraries=$(ldd "$ETCD_PROGRAMS/etcd" "$(command -v openssl)" | grep -oP '/\S+(?= \(0x)' | sort -u)
  install -d -m 1777 "$work/base/tmp"
  xargs cp --parents -Lt "$work/base" /etc/ssl/certs/ca-certificates.crt <<<"$libraries"
  tar -cC "$work/base" . |
    podman import -q -c 'ENV PATH=/usr/local/bin:/usr/bin' -c 'ENV ASPNETCORE_HTTP_PORTS=8080' - localhost/base >/dev/null
}

# This machine's .NET runtime stands in for Microsoft's image.
import_dotnet_image() {
  local root
  ! podman image exists localhost/dotnet || return 0
  podman image exists localhost/base || import_base_image
  root=$(dirname "$(realpath "$(command -v dotnet)")")
  ldd "$root"/shared/Microsoft.NETCore.App/*/*.so 2>/dev/null | grep -oP '/\S+(?= \(0x)' | sort -u | xargs cp --parents -Lt "$work/base"
  cp --parents -rLt "$work/base" "$root"/{dotnet,host,shared}
  tar -cC "$work/base" . | podman import -q -c "ENV PATH=/usr/local/bin:$root" -c "ENV DOTNET_ROOT=$root" \
    -c 'ENV DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1' - localhost/dotnet >/dev/null
}

# gather_programs DIRECTORY BUILD...: lays out ordinary builds like an archive. Programs that they lack are empty.
gather_programs() {
  local build
  mkdir -p "$1/third-party-notices"
  for build in "${@:2}"; do cp -r "$build/." "$1"; done
  cp "$1/Etcd.Server" "$1/etcd"
  touch "$1"/etcd{ctl,utl}
}

# build_image TAG [OPTION...]
build_image() {
  local base=localhost/base
  podman image exists $base || import_base_image
  if [[ -e $ETCD_PROGRAMS/Etcd.Server.dll ]]; then
    import_dotnet_image
    base=localhost/assemblies
    podman build -q --pull-never -t $base -f - "$ETCD_PROGRAMS" <<<$'FROM localhost/dotnet\nCOPY . /usr/local/bin' >/dev/null
  fi
  podman build -q --pull-never -f deploy/Dockerfile -t "$@" --build-context "programs=$ETCD_PROGRAMS" --build-arg BASE_IMAGE=$base . >/dev/null
}

# build_browser_image TAG: from the last build of packages/Etcd.Browser.
build_browser_image() {
  import_dotnet_image
  dotnet publish packages/Etcd.Browser -c Debug --no-build -v quiet -o "$work/browser" --disable-build-servers
  podman build -q --pull-never -f deploy/browser.Dockerfile -t "$1" --build-context "programs=$work/browser" \
    --build-arg BASE_IMAGE=localhost/dotnet . >/dev/null
}

restart_in_namespaces() {
  ((EUID == 0)) || fail "run this as root"
  need podman runc ip iptables curl jq openssl
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  if [[ -z ${ETCD_PROGRAMS:-} ]]; then
    ETCD_PROGRAMS=$work/programs
    mkdir "$ETCD_PROGRAMS"
    tar -xzf "$("$repository/tools/archive" "$work")" --strip-components=1 -C "$ETCD_PROGRAMS"
  elif [[ $ETCD_PROGRAMS == debug ]]; then
    ETCD_PROGRAMS=$work/programs
    gather_programs "$ETCD_PROGRAMS" "$repository"/{packages/Etcd.Utl,packages/Etcd.Ctl,Etcd.Server}/bin/Debug/net11.0
  fi
  # An empty environment keeps the caller's kubeconfig, Docker context, proxies and cloud credentials out of the test.
  env -i PATH="$PATH" HOME="$work" ETCD_TEST_WORK="$work" ETCD_PROGRAMS="$(realpath "$ETCD_PROGRAMS")" \
    ETCD_REFERENCE="${ETCD_REFERENCE:-}" DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 unshare --net --pid --mount-proc --kill-child bash "$0" "$@"
}

configure_podman() {
  export CONTAINERS_CONF=$work/containers.conf CONTAINERS_STORAGE_CONF=$work/storage.conf
  cat >"$CONTAINERS_CONF" <<END
[containers]
cgroups = "no-conmon"
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
log_driver = "k8s-file"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
[network]
network_backend = "netavark"
network_config_dir = "$work/networks"
END
  cat >"$CONTAINERS_STORAGE_CONF" <<END
[storage]
driver = "overlay"
graphroot = "/run/images"
runroot = "/run/containers"
END
}

remove_containers() {
  local status=$? container
  ((status == 0)) || for container in $(podman ps -a --format '{{.Names}}'); do
    echo "--- $container"
    podman logs "$container" 2>&1 | grep -v stream | tail -n 15 | cut -c -400 || true
  done >&2
  ((status == 0)) || find "$work" -maxdepth 1 -name '*.log' -exec tail -vn 5 {} + >&2
  podman rm -af -t 0 &>/dev/null || true
  exit "$status"
}

repository=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
if [[ -z ${ETCD_TEST_WORK:-} ]]; then
  restart_in_namespaces "$@"
  exit
fi

work=$ETCD_TEST_WORK
PATH=$ETCD_PROGRAMS:$PATH
cd "$repository"
ip link set lo up
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /dev/shm
# With systemd-resolved, /etc/resolv.conf links into the /run that was just hidden.
[[ -e /etc/resolv.conf ]] || install -D /dev/null "$(realpath -m /etc/resolv.conf)"
echo "nameserver 127.0.0.1" >"$work/resolv.conf"
mount --bind "$work/resolv.conf" /etc/resolv.conf
configure_podman
trap remove_containers EXIT
trap 'exit 130' INT TERM
