# Published from the AppHost. Publishing again replaces this file.
# Run it with sh. It keeps the settings that someone has edited in the cluster, and names them.
set -e
cd "$(dirname "$0")"
seed() { ${ETCDCTL:-kubectl --namespace store exec -i etcd-0 -- etcdctl} config seed "$1" - --format yaml --author AppHost <"$2"; }
seed 'config/common/' 'settings/config.common.yaml'
seed 'it'\''s/' 'settings/it.s.yaml'
