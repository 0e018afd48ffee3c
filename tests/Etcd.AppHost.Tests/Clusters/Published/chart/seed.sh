# Published from the AppHost. Publishing again replaces this file.
# usage: sh seed.sh [PREFIX] [FLAG...]      The flags are those of "etcdctl config seed", such as --stages 1,25%,100%.
set -e
only= seeded=
case $1 in '' | -*) ;; *) only=${1%/}/; shift ;; esac
case " $*" in *' --restart-with'*) [ "$only" ] && [ "$ETCDCTL" ] || { echo '--restart-with needs one PREFIX, and ETCDCTL=etcdctl: the program cannot run in a member.' >&2; exit 1; } ;; esac
seed() {
  prefix=$1 file=$(dirname "$0")/$2; shift 2
  [ "${only:-$prefix}" = "$prefix" ] || return 0
  ${ETCDCTL:-kubectl --namespace store exec -i etcd-0 -- etcdctl} config seed "$prefix" - --format yaml --author AppHost "$@" <"$file"
  seeded=1
}
seed 'config/common/' 'settings/config.common.yaml' "$@"
seed 'it'\''s/' 'settings/it.s.yaml' "$@"
[ "$seeded" ] || { echo "The AppHost has no settings for $only" >&2; exit 1; }
