{{- /*
A member that cannot start stops a rollout. These mistakes do not: each member becomes ready, and then refuses the clients. So the chart
compares the release with the running one.
*/}}

{{/* What the next upgrade must know, as JSON. A release that hands out nothing and serves one protocol may switch in one step. */}}
{{- define "etcd.accessAnnotations" -}}
{{- $annotations := dict }}
{{- if or .Values.tls.client.auto .Values.users (include "etcd.listenUrls" . | contains ",") }}
{{- $_ := set $annotations "etcd-dotnet/plaintext" (include "etcd.plaintext" .) }}
{{- end }}
{{- range include "etcd.users" . | fromJson }}
{{- $_ := set $annotations "etcd-dotnet/has-users" "true" }}
{{- if .serviceAccount }}{{ $_ := set $annotations "etcd-dotnet/audience" (include "etcd.audience" $) }}{{ end }}
{{- end }}
{{- toJson $annotations }}
{{- end }}

{{/* A line for each reason why this upgrade would lock clients out. */}}
{{- define "etcd.lockouts" -}}
{{- $live := include "etcd.live" . | fromJson }}
{{- $stages := list "only" "preferred" "allowed" "refused" }}
{{- $numbers := dict "only" 0 "preferred" 1 "allowed" 2 "refused" 3 }}
{{- $noted := dig "metadata" "annotations" "etcd-dotnet/plaintext" "" $live }}
{{- $from := $noted | default (toJson $live.spec.template | contains "--listen-client-urls=https" | ternary "refused" "only") | get $numbers }}
{{- $to := include "etcd.plaintext" . | get $numbers }}
{{- $isRolledOut := and (eq (int $live.status.observedGeneration) (int $live.metadata.generation))
  (ge (min (int $live.status.updatedReplicas) (int $live.status.readyReplicas)) (int $live.spec.replicas)) }}
{{- if and (or $noted (include "etcd.accessAnnotations" . | fromJson)) (gt (max (sub $to $from) (sub $from $to)) 1) }}
Clients use {{ lt $from $to | ternary "plaintext" "TLS" }}. Change that step by step. The next step has TLS on, with tls.client.plaintext={{ lt $from $to | ternary 1 -1 | add $from | index $stages }}
{{- else if and (eq (min $from $to) 1) (eq (max $from $to) 2) (not $isRolledOut) }}
Some members may not serve both protocols yet. Wait until all are updated and ready.
{{- end }}
{{- /* Each variable's value, or the name of its Secret. */}}
{{- $env := dict }}
{{- range (first $live.spec.template.spec.containers).env }}{{ $_ := dig "valueFrom" "secretKeyRef" "name" .value . | set $env .name }}{{ end }}
{{- if and (or .Values.tls.client.auto (and $noted $env.ETCD_ISSUING_CA_FILE)) (gt (min $from $to) 0) }}
{{- $old := lookup "v1" "ConfigMap" .Release.Namespace (print (include "etcd.name" .) "-ca") | dig "data" "ca.crt" "" | include "etcd.certificates" | fromJsonArray }}
{{- $new := include "etcd.caBundle" . | include "etcd.certificates" | fromJsonArray }}
{{- if not (has (first $new) $old) }}
Clients do not trust the members' new CA. Hand it out first: at the end of tls.client.caVersions, or in tls.client.caBundle.
{{- else if or (not (has (first $old) $new)) (and (not $isRolledOut) (gt (concat $old $new | uniq | len) (len $new))) }}
Members may still use a CA that clients would no longer trust. Keep it in tls.client.caVersions or tls.client.caBundle until all are updated and ready.
{{- end }}
{{- end }}
{{- if and (dig "metadata" "annotations" "etcd-dotnet/has-users" "" $live) (not (kindIs "map" .Values.users)) }}
The value users is missing, so the services would lose their Secrets. To delete all users, set it to {}.
{{- end }}
{{- with dig "metadata" "annotations" "etcd-dotnet/audience" "" $live }}
{{- if ne . (include "etcd.audience" $) }}
The services' tokens have the audience {{ . }}. Keep it in auth.kubernetes.audience.
{{- end }}
{{- end }}
{{- range $name, $user := include "etcd.users" . | fromJson }}
{{- $suffix := upper $name | replace "-" "_" }}
{{- $current := get $env (print "ETCD_MANAGED_PASSWORD_" $suffix) }}
{{- $known := list $current (and $isRolledOut (get $env (print "ETCD_MANAGED_PREVIOUS_PASSWORD_" $suffix))) }}
{{- if and $current (not $user.existingSecret) }}
{{- with $user.generatedSecrets }}
{{- if not (and (has $current .) (has (first .) $known)) }}
The password of users.{{ $name }} would change. Keep it with passwordVersions or existingSecret, or rotate it in steps, such as [1, 2], [2, 1], [2].
{{- end }}
{{- else }}
{{- if not (get $env "ETCD_AUTH_ISSUERS" | contains (printf `"user":%q` $name)) }}
The password of users.{{ $name }} would end before it can use tokens. Keep it for now, with password=true or existingSecret.
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* upgrade.force would not do: a change that restarts nothing keeps the generation, so it would apply again. */}}
{{- define "etcd.requireNoLockout" -}}
{{- with and (include "etcd.live" . | fromJson) (ne (int (.Values.upgrade).allowLockout) .Release.Revision) (include "etcd.lockouts" .) }}
{{- fail (printf "This upgrade would lock clients out. Nothing was changed.%s\nTo accept that, add: --set upgrade.allowLockout=%d" . $.Release.Revision) }}
{{- end }}
{{- end }}
