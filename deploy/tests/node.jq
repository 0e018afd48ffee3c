# What the kubelet and CoreDNS derive from Kubernetes objects, for kubernetes.sh. The input is a List; $uid selects a pod.

def all_of($kind): .items[] | select(.kind == $kind);

def pod: all_of("Pod") | select(.metadata.uid == $uid);

def container: pod.spec.containers[0];

def find($kind; $name):
  pod.metadata.namespace as $namespace
  | (all_of($kind) | select(.metadata | .name == $name and .namespace == $namespace and .deletionTimestamp == null))
    // error("\($kind) \($name) is missing");

# A claim's is named by its uid, so a recreated claim is empty.
def directory($volume):
  "\(env.ETCD_TEST_WORK)/volumes/" + if $volume.persistentVolumeClaim
  then find("PersistentVolumeClaim"; $volume.persistentVolumeClaim.claimName).metadata.uid else "\($uid)-\($volume.name)" end;

def claim_directories: directory(pod.spec.volumes[]? | select(.persistentVolumeClaim));

def file_directories: directory(pod.spec.volumes[]? | select(.persistentVolumeClaim | not));

# The entries of a Secret or a ConfigMap, in base64.
def entries($kind; $reference):
  if $reference.optional and ([all_of($kind).metadata | [.namespace, .name]] | index([[$reference.namespace, $reference.name]]) | not) then {}
  else find($kind; $reference.secretName // $reference.name).data | if $kind == "Secret" then . else map_values(@base64) end end;

def volume_files:
  pod.spec.volumes[]? as $volume | directory($volume) as $to | ($volume.projected.sources // [$volume])[] as $source
  | entries("Secret"; $source.secret // empty), entries("ConfigMap"; ($source.configMap // empty) + (pod.metadata | {namespace}))
  | . as $all | $source.secret.items // [keys[] | {key: ., path: .}]
  | .[] | "\($to)/\(.path) \($all[.key] // error("the key \(.key) is missing"))";

# A file, then the arguments of "kubectl create token".
def token_requests:
  pod.spec.volumes[]? as $volume | ($volume.projected.sources[]?.serviceAccountToken | values) as $token
  | "\(directory($volume))/\($token.path) \(pod.spec.serviceAccountName) -n \(pod.metadata.namespace) --duration \($token.expirationSeconds)s"
    + if $token.audience then " --audience \($token.audience)" else "" end;

def expand($variables): gsub("\\$\\((?<name>\\w+)\\)"; $variables[.name]);

def value_from($from):
  if $from.fieldRef then pod | getpath($from.fieldRef.fieldPath / ".")
  else find("Secret"; $from.secretKeyRef.name).data[$from.secretKeyRef.key]
    // if $from.secretKeyRef.optional then "" else error("the key is missing") end | @base64d end;

def variables:
  . as $list
  | reduce container.env[] as $next ({};
      . as $earlier
      | .[$next.name] = if $next.value then $next.value | expand($earlier) else $list | value_from($next.valueFrom) end);

def podman_arguments:
  variables as $variables
  | "--name=\(pod.metadata.name)",
    (pod.spec.securityContext | "--user=\(.runAsUser):\(.runAsGroup)", "--group-add=\(.fsGroup)"),
    (container.securityContext | "--read-only=\(.readOnlyRootFilesystem)", "--cap-drop=\(.capabilities.drop[])"),
    ($variables | to_entries[] | "--env=\(.key)=\(.value)"),
    (container.volumeMounts[]? as $mount
      | directory(pod.spec.volumes[] | select(.name == $mount.name))
      | "--volume=\(.):\($mount.mountPath):\(if $mount.readOnly then "ro" else "rw" end)"),
    (container | .image, (.command[]?, .args[]? | expand($variables)));

def probe_target(probe): container | probe.httpGet as $get | .ports[]? | select(.name == $get.port) | "\(.containerPort)\($get.path)";

def binding: {apiVersion: "v1", kind: "Binding", metadata: (pod.metadata | {name, namespace, uid}), target: {name: "node"}};

def deletion: {apiVersion: "v1", kind: "DeleteOptions", gracePeriodSeconds: 0, preconditions: {uid: $uid}};

# The uid keeps a late report from reaching the pod's successor. Live is not a standard condition.
def status($phase; $address; $live; $ready): {
  metadata: {uid: $uid},
  status: ({phase: $phase, conditions: [{type: "Live", status: $live}, {type: "Ready", status: $ready}]}
    + if $address == "" then {} else {podIP: $address, podIPs: [{ip: $address}]} end)
};

# Without kube-proxy, a Service's name resolves to its pods.
def dns_records:
  all_of("Endpoints")
  | "\(.metadata.name).\(.metadata.namespace).svc.cluster.local" as $service
  | .subsets[]?.addresses[]?
  | "\(.ip) \($service)", "\(.ip) \(.hostname // empty).\($service)";
