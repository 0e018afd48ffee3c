{{- /*
A member that cannot start stops a rollout. These mistakes do not: each member becomes ready, and then refuses the clients. So the chart
compares the release with the running one.
*/}}

{{/* What the next upgrade must know, as JSON. A release that hands out nothing and serves one protocol may switch in one step. */}}
{{- define "etcd.accessAnnotations" -}}
{{- $annotations := dict }}
{{- if or (include "etcd.autoTls" .) .Values.users (include "etcd.listenUrls" . | contains ",") }}
{{- $_ := set $annotations "etcd-dotnet/plaintext" (include "etcd.plaintext" .) }}
{{- end }}
{{- $passwords := list }}
{{- range include "etcd.users" . | fromJson }}
{{- $_ := set $annotations "etcd-dotnet/has-users" "true" }}
{{- with .generatedSecrets }}{{ $passwords = append $passwords (first .) }}{{ end }}
{{- if .serviceAccount }}{{ $_ := set $annotations "etcd-dotnet/audience" (include "etcd.audience" $) }}{{ end }}
{{- end }}
{{- with $passwords }}{{ $_ := set $annotations "etcd-dotnet/handed-out" (join "," .) }}{{ end }}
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
{{- $turnsOn := ternary "" "tls.client.auto=true," (or (ne $from 0) (not (include "etcd.autoTls" .))) }}
Clients use {{ lt $from $to | ternary "plaintext" "TLS" }}. Change that step by step. For the next step, which has TLS on, add: --set {{ $turnsOn }}tls.client.plaintext={{ lt $from $to | ternary 1 -1 | add $from | index $stages }}
{{- if and $turnsOn (not (hasKey .Values.tls.client "auto")) }}
To keep serving only plaintext instead, add: --set tls.client.auto=false
{{- end }}
{{- else if and (eq (min $from $to) 1) (eq (max $from $to) 2) (not $isRolledOut) }}
Some members may not serve both protocols yet. Wait until all are updated and ready.
{{- end }}
{{- $pod := toJson $live.spec.template }}
{{- $hadUsers := dig "metadata" "annotations" "etcd-dotnet/has-users" "" $live }}
{{- $keepsSecret := $pod | contains (include "etcd.tlsSecret" (list . "client") | printf `"secretName":%q`) }}
{{- if and (or (include "etcd.autoTls" .) (contains "/etc/etcd/issuing-ca" $pod) (and $hadUsers (not $keepsSecret))) (gt (min $from $to) 0) }}
{{- $old := lookup "v1" "ConfigMap" .Release.Namespace (print (include "etcd.name" .) "-ca") | dig "data" "ca.crt" "" | include "etcd.certificates" | fromJsonArray }}
{{- $new := include "etcd.caBundle" . | include "etcd.certificates" | fromJsonArray }}
{{- if not (has (first $new) $old) }}
Clients do not trust the members' new CA. Hand it out first: at the end of tls.client.caVersions, or in tls.client.caBundle.
{{- else if or (not (has (first $old) $new)) (and (not $isRolledOut) (gt (concat $old $new | uniq | len) (len $new))) }}
Members may still use a CA that clients would no longer trust. Keep it in tls.client.caVersions or tls.client.caBundle until all are updated and ready.
{{- end }}
{{- end }}
{{- if and $hadUsers (not (kindIs "map" .Values.users)) }}
The value users is missing, so the services would lose their Secrets. To delete all users, set it to {}.
{{- end }}
{{- with dig "metadata" "annotations" "etcd-dotnet/audience" "" $live }}
{{- if ne . (include "etcd.audience" $) }}
The services' tokens have the audience {{ . }}. Keep it in auth.kubernetes.audience.
{{- end }}
{{- end }}
{{- include "etcd.userLockouts" (list . $live $isRolledOut) }}
{{- include "etcd.lostLocks" (list . $live) }}
{{- end }}

{{/* (list ROOT VARIABLES): the values of a container's passwords and issuers by name, as JSON. */}}
{{- define "etcd.credentialValues" -}}
{{- $root := first . }}
{{- $values := dict }}
{{- range last . }}
{{- if regexMatch "^ETCD_(MANAGED_.*PASSWORD_|AUTH_ISSUERS)" .name }}
{{- $value := .value | default "" }}
{{- with (.valueFrom).secretKeyRef }}{{ $value = lookup "v1" "Secret" $root.Release.Namespace .name | dig "data" .key "" | b64dec }}{{ end }}
{{- $_ := set $values .name $value }}
{{- end }}
{{- end }}
{{- toJson $values }}
{{- end }}

{{/* (list ROOT LIVE IS_ROLLED_OUT): a user that stays must keep the credential that it has, and be handed only one that the members know. */}}
{{- define "etcd.userLockouts" -}}
{{- $root := first . }}
{{- $live := index . 1 }}
{{- $isRolledOut := last . }}
{{- $env := (first $live.spec.template.spec.containers).env }}
{{- $old := include "etcd.credentialValues" (list $root $env) | fromJson }}
{{- $new := include "etcd.credentialValues" (list $root (include "etcd.env" $root | fromYamlArray)) | fromJson }}
{{- $handedOut := dig "metadata" "annotations" "etcd-dotnet/handed-out" "" $live | splitList "," }}
{{- range $name, $user := include "etcd.users" $root | fromJson }}
{{- $current := print "ETCD_MANAGED_PASSWORD_" (upper $name | replace "-" "_") }}
{{- $previous := replace "MANAGED_PASSWORD_" "MANAGED_PREVIOUS_PASSWORD_" $current }}
{{- $inUse := get $old $current }}
{{- range $env }}{{ if and (eq .name $previous) (has ((.valueFrom).secretKeyRef).name $handedOut) }}{{ $inUse = get $old $previous }}{{ end }}{{ end }}
{{- $next := $inUse }}
{{- with $user.generatedSecrets }}{{ $next = index (include "etcd.generated" $root | fromJson) (first .) "password" | b64dec }}{{ end }}
{{- $isKept := pick $new $current $previous | values | compact | has $inUse }}
{{- $isKnown := or (eq $next $inUse) (and $isRolledOut (pick $old $current $previous | values | has $next)) }}
{{- $hasTokens := and $isRolledOut (get $old "ETCD_AUTH_ISSUERS" | contains (printf `"user":%q` $name)) }}
{{- if and (hasKey $old $current) (hasKey $new $current) (not (and $isKept $isKnown)) }}
The password of users.{{ $name }} would change. Keep it with passwordVersions or existingSecret, or rotate it in steps, such as [1, 2], [2, 1], [2].
{{- else if and (hasKey $old $current) (not (hasKey $new $current)) (not $hasTokens) }}
The password of users.{{ $name }} would end before all members accept its tokens. Keep it for now, with password=true or existingSecret.
{{- end }}
{{- with get $old "ETCD_AUTH_ISSUERS" | regexFind (printf `system:serviceaccount:[^"]+"},"user":%q` $name) }}
{{- if not (get $new "ETCD_AUTH_ISSUERS" | contains .) }}
users.{{ $name }} would lose {{ splitList `"` . | first }}. Keep its namespace and serviceAccount.
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* (list ROOT LIVE): a service that may use all locks loses those of other names only if the values say so. */}}
{{- define "etcd.lostLocks" -}}
{{- $granted := list }}
{{- range (first (last .).spec.template.spec.containers).env }}
{{- if eq .name "ETCD_MANAGED_USERS" }}{{ $granted = .value | default "" | splitList "," }}{{ end }}
{{- end }}
{{- $users := include "etcd.users" (first .) | fromJson }}
{{- range $name, $user := $users }}
{{- $kept := include "etcd.grants" (list $name $users) | splitList "," }}
{{- $losesLocks := false }}
{{- range include "etcd.lockKeys" (list "" "") | fromJsonArray }}
{{- $grant := print $name ":readwrite:" . }}
{{- if and (has $grant $granted) (not (has $grant $kept)) }}{{ $losesLocks = true }}{{ end }}
{{- end }}
{{- if and $losesLocks $user.service (not (hasKey $user "locks")) }}
users.{{ $name }} would lose the locks, elections, schedules and partitions whose names do not begin with {{ $user.service }}/.
  To keep them, add: --set-json 'users.{{ $name }}.locks=[""]'
  If it uses none, add: --set-json 'users.{{ $name }}.locks=["[service]/"]'
{{- end }}
{{- end }}
{{- end }}

{{/* Without the cluster, those checks cannot run. A line for each default that might then cut off a running installation's clients. */}}
{{- define "etcd.uncheckedDefaults" -}}
{{- if not (include "etcd.seesCluster" .) }}
{{- if and (include "etcd.generatedCas" . | fromJsonArray) (not (hasKey .Values.tls.client "auto")) }}
For TLS, set tls.client.existingCaSecret and caBundle, and tls.client.plaintext=preferred if clients use plaintext. To serve only plaintext, set tls.client.auto=false.
{{- end }}
{{- range $name, $user := include "etcd.users" . | fromJson }}
{{- if and $user.service (not (hasKey $user "locks")) }}
Set users.{{ $name }}.locks to ["[service]/"] for the locks whose names begin with {{ $user.service }}/, or to [""] to keep all locks.
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/*
For the StatefulSet's metadata. A rendering with a generated root password or join secret is good only for an installation, and the uid keeps
it from being anything else (see etcd.copyOfGenerated). The API server quotes the uid in its refusal. Any other rendering may be an upgrade.
*/}}
{{- define "etcd.requireCheckedDefaults" -}}
{{- with include "etcd.uncheckedDefaults" . }}
{{- $message := print "The chart cannot see the cluster, so it cannot tell whether its defaults would lock clients out." . }}
{{- if pick (include "etcd.generated" $ | fromJson) (include "etcd.rootSecret" $) (include "etcd.joinSecret" $) -}}
uid: {{ replace "\n" " " $message | quote }}
{{- else }}{{ fail $message }}{{ end }}
{{- end }}
{{- end }}

{{/* upgrade.force would not do: a change that restarts nothing keeps the generation, so it would apply again. */}}
{{- define "etcd.requireNoLockout" -}}
{{- with and (include "etcd.live" . | fromJson) (ne (int .Values.upgrade.allowLockout) .Release.Revision) (include "etcd.lockouts" .) }}
{{- fail (printf "This upgrade would lock clients out. Nothing was changed.%s\nTo accept that, add: --set upgrade.allowLockout=%d" . $.Release.Revision) }}
{{- end }}
{{- end }}
