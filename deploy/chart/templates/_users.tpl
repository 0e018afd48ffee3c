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

{{/* (list NAME USER): its entries in --managed-users. A service's are those of ServiceKeys in Etcd.Aspire.Hosting. */}}
{{- define "etcd.grants" -}}
{{- $user := last . }}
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
{{- range dig "locks" (empty $user.service | ternary list (list "")) $user }}
{{- /* [[service]] is a literal [service]. A NUL keeps it from being expanded. */}}
{{- $marked := regexReplaceAll "(?i)\\[\\[(service)\\]\\]" . "[\x00${1}]" }}
{{- $lock := regexReplaceAllLiteral "(?i)\\[service\\]" $marked ($user.service | default "") | replace "\x00" "" }}
{{- $write = concat $write (list (print "locks/" $lock) (print "elections/" $lock)) }}
{{- range list "rwlocks/" "semaphores/" "partitions/" "schedules/" }}
{{- $write = append $write (print . ($lock | replace "%" "%25" | replace "/" "%2F")) }}
{{- end }}
{{- end }}
{{- range $user.editSettings }}
{{- $write = concat $write (list . (include "etcd.settingsArea" (list . "history")) (include "etcd.settingsArea" (list . "rollout"))) }}
{{- $read = append $read "config-status/" }}
{{- end }}
{{- range $access, $prefixes := dict "read" $read "readwrite" $write }}
{{- range $prefixes | default list | uniq | sortAlpha }}
{{- first $ }}:{{ $access }}:{{ urlquery . | replace "+" "%20" | replace "%2F" "/" }},
{{- end }}
{{- end }}
{{- end }}

{{/* Each release has its own, so that it cannot pass the tokens that it receives to another. */}}
{{- define "etcd.audience" -}}
{{ (.Values.auth.kubernetes).audience | default (print (include "etcd.name" .) "." .Release.Namespace) }}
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
{{- with (.Values.auth.kubernetes).issuer }}{{ $keys = dict "issuer" . }}{{ end }}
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
