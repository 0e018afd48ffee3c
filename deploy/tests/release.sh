# shellcheck shell=bash disable=SC2154
# The last release, from the Git history. Source this before containers.sh, because its build needs the network.
release=e9e10dd7
release_server=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")/artifacts/server-$release

# unpack_release DIRECTORY [PATH...]
unpack_release() {
  local root=${release_server%/artifacts/*}
  mkdir -p "$1"
  git -C "$root" -c "safe.directory=$root" archive $release "${@:2}" | tar -xC "$1"
}

build_release_server() (
  [[ ! -e $release_server/Etcd.Server ]] || exit 0
  source=$(mktemp -d)
  trap 'rm -rf "$source"' EXIT
  unpack_release "$source" && cd "$source" &&
    dotnet build Etcd.Server -v q -o "$release_server" -p:RunAnalyzers=false -p:NuGetAudit=false --disable-build-servers
)

# build_release_image TAG: it has only the server.
build_release_image() {
  gather_programs "$work/release-programs" "$release_server"
  ETCD_PROGRAMS=$work/release-programs build_image "$1"
}
