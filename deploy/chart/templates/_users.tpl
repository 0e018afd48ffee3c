{{/* The value users as JSON, with each user's namespace, and the Secrets of its generated passwords. */}}
{{- define "etcd.users" -}}
{{- $users := dict }}
{{- range $name, $user := .Values.users }}
{{- if and $user (dig "enabled" true $user) }}
{{- $secrets := list }}
{{- if and (dig "password" (not $user.serviceAccount) $user) (not $user.existingSecret) }}
{{- range $user.passwordVersions | default (list 1) }}
{{- $secrets = append $secrets (printf "%s-password-%s-%d" (include "etcd.name" $) $name (int .)) }}
{{- end }}
{{- end }}
{{- $own := set (deepCopy $user) "generatedSecrets" $secrets }}
{{- $_ := set $own "namespace" (include "etcd.text" $user.namespace | default $.Release.Namespace) | set $users $name }}
{{- end }}
{{- end }}
{{- range $name, $user := $users }}
{{- range $otherName, $other := omit $users $name }}
{{- if and $user.service (not $user.ownEnvironment) (eq (toString $user.service) (toString $other.service)) }}
{{- fail (printf "users.%s needs ownEnvironment, because %s has the same service, and the default reads the secrets of Production" $name $otherName) }}
{{- end }}
{{- end }}
{{- end }}
{{- toJson $users }}
{{- end }}

{{/* (list PREFIX AREA): config/a/ and history give config@history/a/. */}}
{{- define "etcd.settingsArea" -}}
{{ regexReplaceAll "^[^/]*" (first .) (print "${0}@" (last .)) }}
{{- end }}

{{/* (list SERVICE PREFIX): the keys of the locks, elections, schedules and partitions whose names have the prefix, as JSON. */}}
{{- define "etcd.lockKeys" -}}
{{- /* [[service]] is a literal [service]. A NUL keeps it from being expanded. */}}
{{- $marked := regexReplaceAll "(?i)\\[\\[(service)\\]\\]" (last .) "[\x00${1}]" }}
{{- $lock := regexReplaceAllLiteral "(?i)\\[service\\]" $marked (first .) | replace "\x00" "" }}
{{- $keys := list (print "locks/" $lock) (print "elections/" $lock) }}
{{- range list "rwlocks/" "semaphores/" "partitions/" "schedules/" }}
{{- $keys = append $keys (print . ($lock | replace "%" "%25" | replace "/" "%2F")) }}
{{- end }}
{{- toJson $keys }}
{{- end }}

{{/* (list NAME USERS): the user's entries in --managed-users. A service's are those of ServicePrefixes in Etcd.Aspire.Hosting. */}}
{{- define "etcd.grants" -}}
{{- $user := get (last .) (first .) }}
{{- $read := $user.read | default list }}
{{- $write := $user.readWrite | default list }}
{{- with $service := $user.service }}
{{- $own := printf "%s@%s" $service ($user.ownEnvironment | default "Production") }}
{{- range concat (list "common" $service $own "Development" "Staging" "Production") ($user.environments | default list) }}
{{- $layer := printf "%s/%s/" ($user.settingsPrefix | default "config/" | trimSuffix "/") . }}
{{- $read = concat $read (list $layer (include "etcd.settingsArea" (list $layer "rollout"))) }}
{{- end }}
{{- $read = append $read "services/" }}
{{- $write = concat $write (list (print "config-status/" $service "/") (print "services/" (first $) "/")) }}
{{- end }}
{{- range dig "locks" (empty $user.service | ternary list (list "[service]/")) $user }}
{{- $write = concat $write (include "etcd.lockKeys" (list ($user.service | default "") .) | fromJsonArray) }}
{{- end }}
{{- range $user.editSettings }}
{{- $write = concat $write (include "etcd.withRecords" . | fromJsonArray) }}
{{- $read = append $read "config-status/" }}
{{- end }}
{{- $seen := list }}
{{- range concat ($user.owns | default list) ($user.views | default list) }}
{{- $keys := include "etcd.teamKeys" (list . (last $)) | fromJson }}
{{- $seen = concat $seen $keys.read $keys.owned }}
{{- if has . ($user.owns | default list) }}{{ $write = concat $write $keys.owned }}{{ end }}
{{- end }}
{{- range $seen }}{{ if not (has . $write) }}{{ $read = append $read . }}{{ end }}{{ end }}
{{- range $access, $prefixes := dict "read" $read "readwrite" $write }}
{{- range $prefixes | default list | uniq | sortAlpha }}
{{- first $ }}:{{ $access }}:{{ urlquery . | replace "+" "%20" | replace "%2F" "/" }},
{{- end }}
{{- end }}
{{- end }}

{{/* Each release has its own, so that it cannot pass the tokens that it receives to another. */}}
{{- define "etcd.audience" -}}
{{ .Values.auth.kubernetes.audience | default (print (include "etcd.name" .) "." .Release.Namespace) }}
{{- end }}

{{/* The issuers of external tokens, as JSON. */}}
{{- define "etcd.issuers" -}}
{{- $rules := list }}
{{- range $name, $user := include "etcd.users" . | fromJson }}
{{- with $user.serviceAccount }}
{{- $subject := printf "system:serviceaccount:%s:%s" $user.namespace (include "etcd.text" .) }}
{{- $rules = append $rules (dict "claims" (dict "sub" $subject) "user" $name) }}
{{- end }}
{{- end }}
{{- $issuers := list }}
{{- if $rules }}
{{- /* The member's own token goes only to the API server, never to an issuer outside. */}}
{{- $keys := dict "keysUrl" "https://kubernetes.default.svc/openid/v1/jwks" "caFile" "/etc/etcd/kubernetes/ca.crt" "tokenFile" "/etc/etcd/kubernetes/token" }}
{{- with .Values.auth.kubernetes.issuer }}{{ $keys = dict "issuer" . }}{{ end }}
{{- $issuers = list (merge (dict "audience" (include "etcd.audience" .) "rules" $rules) $keys) }}
{{- end }}
{{- range .Values.auth.issuers }}
{{- $issuers = append $issuers (empty $.Values.auth.issuerCaConfigMap | ternary dict (dict "caFile" "/etc/etcd/issuers/ca.crt") | merge (deepCopy .)) }}
{{- end }}
{{- include "etcd.strings" $issuers }}
{{- end }}

{{- define "etcd.passwordEnv" -}}
{{- range $name, $user := include "etcd.users" . | fromJson }}
{{- $sources := list }}
{{- range $user.generatedSecrets }}{{ $sources = append $sources (dict "name" . "key" "password") }}{{ end }}
{{- /* Members keep the tokens of the previous password, so that is always the older one. The order only says which is handed out. */}}
{{- with $user.passwordVersions }}{{ if lt (int (first .)) (int (last .)) }}{{ $sources = reverse $sources }}{{ end }}{{ end }}
{{- with include "etcd.text" $user.existingSecret }}
{{- $sources = list (dict "name" . "key" "password") (dict "name" . "key" "previousPassword" "optional" true) }}
{{- end }}
{{- range $i, $source := $sources }}
- name: ETCD_MANAGED_{{ if $i }}PREVIOUS_{{ end }}PASSWORD_{{ upper $name | replace "-" "_" }}
  valueFrom:
    secretKeyRef: {{ toJson $source }}
{{- end }}
{{- end }}
{{- end }}
