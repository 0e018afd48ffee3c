# shellcheck shell=bash disable=SC2154
# A Kubernetes cluster for the chart's tests. The API server and the controllers are real, and store their state in this server.
# A kubelet would change the machine's settings, so a loop stands in for it and for CoreDNS: it runs each pod with podman, reports the
# results of its probes, and publishes the Endpoints in dnsmasq. It restarts only removed containers, so a member that exits fails the test.
# Mounted files and tokens stay as they were at the start of their pod.
# While $work/dns-frozen exists, DNS records do not change. Source this after containers.sh.
need kube-apiserver kube-controller-manager kubectl dnsmasq

# An address that pods can reach.
node_address=10.53.0.1

start_control_plane() {
  local token
  ip address add "$node_address" dev lo
  token=$(openssl rand -hex 16)
  echo "$token,admin,admin,system:masters" >"$work/tokens.csv"
  openssl genrsa -out "$work/accounts.key" 2048
  etcd --data-dir "$work/control-plane" &>"$work/control-plane.log" &
  kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address "$node_address" --secure-port 443 --authorization-mode RBAC \
    --cert-dir "$work/apiserver" --token-auth-file "$work/tokens.csv" --service-cluster-ip-range 10.96.0.0/24 \
    --service-account-key-file "$work/accounts.key" --service-account-signing-key-file "$work/accounts.key" \
    --service-account-issuer https://kubernetes.default.svc &>"$work/apiserver.log" &

  export KUBECONFIG=$work/kubeconfig
  {
    kubectl config set-cluster test --server "https://$node_address" --certificate-authority "$work/apiserver/apiserver.crt"
    kubectl config set-credentials admin --token "$token"
    kubectl config set-context test --cluster test --user admin
    kubectl config use-context test
  } >/dev/null
  eventually kubectl get --raw /readyz
  kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 --root-ca-file "$work/apiserver/apiserver.crt" \
    --controllers statefulset,deployment,replicaset,job,endpoint,disruption,garbagecollector,pvc-protection,root-ca-cert-publisher \
    &>"$work/controllers.log" &
}

# query FILTER: applies a filter from node.jq to the cluster's objects, for the pod $uid.
query() { jq -r -L deploy/tests --arg uid "${uid:-}" "include \"node\"; $1" "$work/objects.json"; }

start_pod() {
  local arguments path content options
  # A pod stays pending while a claim or a Secret is missing.
  query 'podman_arguments' >"$work/arguments" || return
  query 'volume_files' >"$work/files" || return
  [[ $(query pod.spec.nodeName) != null ]] || query binding | kubectl create -f - || return
  mapfile -t arguments <"$work/arguments"
  query 'claim_directories' | xargs -r install -d -m 2770 -g "$(query 'pod.spec.securityContext.fsGroup')"
  query 'file_directories' | xargs -r install -d
  while read -r path content; do base64 -d <<<"$content" | install -D -m 644 /dev/stdin "$path"; done <"$work/files"
  query 'token_requests' | while read -r path options; do xargs kubectl create token <<<"$options" >"$path"; done
  podman run -d --replace --label "pod=$uid" --network pods --dns "$node_address" --read-only-tmpfs=false "${arguments[@]}"
}

# probe NAME ADDRESS: prints a condition's status.
probe() { curl -fs -m 2 -o /dev/null "http://$2:$(query "probe_target(.$1)")" && echo True || echo False; }

report_pod() {
  local state code address phase=Failed live=False ready=False status
  read -r state code address < <(
    podman inspect -f '{{.State.Status}} {{.State.ExitCode}} {{.NetworkSettings.Networks.pods.IPAddress}}' "$name")
  if [[ $state == running || $restart_policy == Always ]]; then
    phase=Running
    [[ $(probe startupProbe "$address") == False ]] || live=$(probe livenessProbe "$address")
    [[ $live == False ]] || ready=$(probe readinessProbe "$address")
  elif [[ $code == 0 ]]; then
    phase=Succeeded
  fi

  status="status(\"$phase\"; \"$address\"; \"$live\"; \"$ready\")"
  ! grep -qsxF "$status" "$work/$uid.status" || return 0
  kubectl -n "$namespace" patch pod "$name" --subresource status --type merge -p "$(query "$status")" && echo "$status" >"$work/$uid.status"
}

stop_pod() {
  podman rm -f --ignore -t "$(query pod.spec.terminationGracePeriodSeconds)" "$name"
  query deletion | kubectl delete --raw "/api/v1/namespaces/$namespace/pods/$name" -f - >/dev/null
}

sync_node() {
  local started uid name namespace restart_policy deleted_at
  kubectl get pods,pvc,secrets,configmaps,endpoints -A -o json >"$work/objects.json" || return
  started=$(podman ps -a --format '{{.Labels.pod}}')
  while read -r uid name namespace restart_policy deleted_at; do
    if [[ $deleted_at ]]; then
      stop_pod &
    elif [[ $started == *$uid* ]] || start_pod; then
      report_pod &
    fi
  done < <(query 'all_of("Pod") | [(.metadata | .uid, .name, .namespace), .spec.restartPolicy, .metadata.deletionTimestamp] | @tsv')
  [[ -e $work/dns-frozen ]] || { query dns_records >"$work/hosts.new" && mv "$work/hosts.new" "$work/hosts" && kill -HUP "$dns"; }
  wait
}

start_kubernetes() {
  start_control_plane
  podman network create --disable-dns pods >/dev/null
  dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --addn-hosts "$work/hosts" --address '/#/' \
    --host-record "kubernetes.default.svc,$node_address" &>/dev/null &
  dns=$!
  while sleep 0.5; do sync_node || true; done &>"$work/node.log" &
}

quietly() { kubectl "$@" >/dev/null; }

# Options that a script gives every "deploy", before the call's own.
base_values=()

deploy() { helm upgrade --install etcd deploy/chart --reuse-values "${base_values[@]}" "$@" >"$work/notes"; }

# The protocols that the members serve, and what their users may do.
access() {
  kubectl get statefulset etcd -o json | jq -c '.spec.template.spec.containers[0]
    | [(.args[] | select(contains("-client-urls="))), (.env[] | select(.name | startswith("ETCD_MANAGED_")))]'
}

uids() { kubectl get pods "$@" -o 'jsonpath={.items[*].metadata.uid}'; }

# refused PATTERN COMMAND...: keeps the refusal for "advice".
refused() {
  ! "${@:2}" &>"$work/refusal" || fail "succeeded: ${*:2}"
  grep -qE -- "$1" "$work/refusal" || fail "expected '$1' from ${*:2}: $(<"$work/refusal")"
}

# advice PATTERN: the part of the last refusal that matches.
advice() { grep -m 1 -oP -- "$1" "$work/refusal" | head -n 1; }

follow() {
  local command
  command=$(advice "$1") || fail "no advice matches $1: $(<"$work/refusal")"
  bash -c "$command" >/dev/null
}

# upgrade_as_advised PATTERN OPTION...: after each refusal, adds the options that it prints on the lines that match. Counts $refusals.
upgrade_as_advised() {
  local options=("${@:2}") advised
  for ((refusals = 0; refusals < 5; refusals++)); do
    ! helm upgrade etcd deploy/chart "${options[@]}" >"$work/notes" 2>"$work/refusal" || return 0
    advised=$(grep -E -- "$1" "$work/refusal" | grep -oP '(add|pass): \K--.*') || fail "no advice matches $1: $(<"$work/refusal")"
    ! grep -q 'In place of --reuse-values' "$work/refusal" || options=("${options[@]/#--reuse-values/--reuse-values=false}")
    mapfile -t -O "${#options[@]}" options < <(xargs -n 1 printf '%s\n' <<<"$advised")
  done
  fail "the advice does not work: ${options[*]}: $(<"$work/refusal")"
}

# The API server loads a policy shortly after its creation.
is_enforced() { [[ $(kubectl scale statefulset etcd --replicas 1 --dry-run=server 2>&1) == *'would remain voters'* ]]; }

is_rolled_out() {
  kubectl get statefulset etcd -o json | jq -e --argjson n "$1" '
    .metadata.generation == .status.observedGeneration and all(.status | .replicas, .readyReplicas, .updatedReplicas; . == $n)'
}

has_updated() {
  kubectl get statefulset etcd -o json | jq -e --argjson n "$1" '.metadata.generation == .status.observedGeneration and .status.updatedReplicas >= $n'
}

has_exited() { [[ $(podman inspect -f '{{.State.Status}} {{.State.ExitCode}}' "$1") == "exited "[12] ]]; }

# check_members COUNT: the chart runs that many members, at the first of $urls. Needs clients.sh.
check_members() {
  endpoints=("${urls[@]:0:$1}")
  eventually is_rolled_out "$1"
  check_cluster
}

# use_namespace NAME: creates it with the strictest Pod Security Standard, and makes it the default.
use_namespace() {
  kubectl create namespace "$1"
  kubectl label namespace "$1" pod-security.kubernetes.io/{enforce,warn}=restricted
  kubectl config set-context --current --namespace "$1"
} >/dev/null

# create_claim NAME: a volume that all members can mount.
create_claim() {
  quietly create -f - <<END
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: $1}
spec: {accessModes: [ReadWriteMany], resources: {requests: {storage: 1Gi}}}
END
}

# define_kind GROUP KIND: defines a custom resource without a schema, unless its real definition is installed.
define_kind() {
  local name=${2,,}s.$1
  kubectl get crd "$name" 2>/dev/null || kubectl create -f - <<END
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: $name}
spec:
  group: $1
  scope: Namespaced
  names: {kind: $2, plural: ${2,,}s}
  versions:
    - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
END
  eventually kubectl get "$name"
} >/dev/null
