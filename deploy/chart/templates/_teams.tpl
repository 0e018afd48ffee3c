{{/* The fields owns and views of a user, as Teams and TeamKeys in Etcd.Aspire.Hosting define them. */}}

{{/* (list SERVICE USERS): each declaration of the service, as JSON. A service that may use all locks does not pass that on to its team. */}}
{{- define "etcd.declarations" -}}
{{- $found := list }}
{{- range last . }}{{ if eq (.service | default "") (first $) }}{{ $found = append $found . }}{{ end }}{{ end }}
{{- $all := list }}
{{- range $found | default (list dict) }}
{{- $root := .settingsPrefix | default "config/" | trimSuffix "/" }}
{{- $locks := list }}
{{- range dig "locks" (list "") . }}{{ $locks = append $locks (. | default "[service]/") }}{{ end }}
{{- $all = append $all (dict "root" $root "environments" (.environments | default list) "locks" $locks) }}
{{- end }}
{{- toJson $all }}
{{- end }}

{{/* A prefix of settings, and those of its history and of its rollouts' candidates, as JSON. */}}
{{- define "etcd.withRecords" -}}
{{ list . (include "etcd.settingsArea" (list . "history")) (include "etcd.settingsArea" (list . "rollout")) | toJson }}
{{- end }}

{{/* (list SERVICE USERS): as JSON, the prefixes that an owner may "read", and those that are "owned". A viewer reads both. */}}
{{- define "etcd.teamKeys" -}}
{{- $service := first . }}
{{- $read := list (print "config-status/" $service "/") }}
{{- $owned := list }}
{{- range $declared := include "etcd.declarations" . | fromJsonArray }}
{{- range concat (list "common" "Development" "Staging" "Production") .environments }}
{{- $read = concat $read (printf "%s/%s/" $declared.root . | include "etcd.withRecords" | fromJsonArray) }}
{{- end }}
{{- range list "/" "@" }}
{{- $owned = concat $owned (print $declared.root "/" $service . | include "etcd.withRecords" | fromJsonArray) }}
{{- end }}
{{- range .locks }}{{ $owned = concat $owned (include "etcd.lockKeys" (list $service .) | fromJsonArray) }}{{ end }}
{{- end }}
{{- dict "read" $read "owned" $owned | toJson }}
{{- end }}

{{/* (list SERVICE USERS): why the name would grant other keys than those of the service that it means; empty if it would not. */}}
{{- define "etcd.teamProblem" -}}
{{- $service := first . }}
{{- $declarations := include "etcd.declarations" . | fromJsonArray }}
{{- $shared := list "common" "development" "staging" "production" }}
{{- $alike := list }}
{{- $nested := list }}
{{- range $other := last . }}
{{- range append (.environments | default list) (.ownEnvironment | default "common") }}{{ $shared = append $shared (lower .) }}{{ end }}
{{- if eq (.service | default "" | lower) (lower $service) }}{{ $alike = append $alike .service }}{{ end }}
{{- range $declarations }}
{{- if and $other.settingsPrefix (ne $other.service $service) (print $other.settingsPrefix "/" | hasPrefix (print .root "/" $service "/")) }}
{{- $nested = append $nested $other.service }}
{{- end }}
{{- end }}
{{- end }}
{{- if regexMatch "^$|^\\s|\\s$|[/@*]" $service }}is not a service's name, which has no '/', '@' or '*', and no space at either end
{{- else if has (lower $service) $shared }}is a layer that all services share
{{- else if and $alike (not (has $service $alike)) }}differs only in case from the service '{{ first $alike }}'
{{- else if $nested }}contains the settings of the service '{{ first $nested }}'
{{- end }}
{{- end }}
