{{- /*
With podManagementPolicy Parallel, the StatefulSet controller replaces pods from the highest ordinal down. It waits for the pods that it has
replaced, but ignores the health of the others. So an update must not begin while the quorum depends on a ready pod that is replaced first.
*/}}

{{/* The live StatefulSet as JSON; {} at the installation, and for tools that render without the cluster. */}}
{{- define "etcd.live" -}}
{{ lookup "apps/v1" "StatefulSet" .Release.Namespace (include "etcd.name" .) | toJson }}
{{- end }}

{{/* Not empty if Helm sees replicas decrease. */}}
{{- define "etcd.isShrinking" -}}
{{ if gt (include "etcd.live" . | fromJson | dig "spec" "replicas" 0 | int) (int .Values.replicas) }}true{{ end }}
{{- end }}

{{/* With --reuse-values, a release of an older chart lacks the value. */}}
{{- define "etcd.forcedGeneration" -}}
{{ .Values.upgrade | default dict | dig "force" 0 | int }}
{{- end }}

{{/* The commands that pause and resume the rolling update. The chart does not set updateStrategy, so upgrades leave it as it is. */}}
{{- define "etcd.pause" -}}
kubectl -n {{ .Release.Namespace }} patch statefulset {{ include "etcd.name" . }} -p '{"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":null}}}'
{{- end }}

{{- define "etcd.resume" -}}
kubectl -n {{ .Release.Namespace }} patch statefulset {{ include "etcd.name" . }} -p '{"spec":{"updateStrategy":null}}'
{{- end }}

{{/* Not empty if the rolling update is paused. */}}
{{- define "etcd.isPaused" -}}
{{ if include "etcd.live" . | fromJson | dig "spec" "updateStrategy" "type" "" | eq "OnDelete" }}true{{ end }}
{{- end }}

{{/* (list ROOT CHECKSUM): fails if rolling out the pod template with this checksum would cost the quorum. */}}
{{- define "etcd.requireSpareMember" -}}
{{- $root := first . }}
{{- $live := include "etcd.live" $root | fromJson }}
{{- $generation := dig "metadata" "generation" 0 $live | int }}
{{- $restarts := and $live (ne (dig "metadata" "annotations" "etcd-dotnet/pod-checksum" "" $live) (last .)) (not (include "etcd.isPaused" $root)) }}
{{- if and $restarts (ne (include "etcd.forcedGeneration" $root | int) $generation) }}
{{- $pods := include "etcd.eachMember" (list $root "POD") | splitList "," }}
{{- $sick := $pods }}
{{- range $name := $pods }}
{{- $pod := lookup "v1" "Pod" $root.Release.Namespace $name }}
{{- range dig "status" "conditions" list $pod }}
{{- if and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp) }}
{{- $sick = without $sick $name }}
{{- end }}
{{- end }}
{{- end }}
{{- /* Without a quorum no pod is ready, so an upgrade that repairs the whole cluster passes. */}}
{{- if and $sick (ge (len $sick) (div (len $pods) 2)) (not (has (last $pods) $sick)) }}
{{- $names := join " " $sick }}
{{- fail (join "\n" (list
  (printf "Not ready: %s. This upgrade would restart %s first, and the cluster would lose its quorum. Nothing was changed." $names (last $pods))
  "Repair what is not ready, and upgrade again. If this upgrade is the repair, apply it to those pods first:"
  (print "  " (include "etcd.pause" $root))
  "  (repeat this upgrade)"
  (printf "  kubectl -n %s delete pod %s" $root.Release.Namespace $names)
  (printf "  kubectl -n %s wait pod %s --for condition=Ready --timeout 10m &&" $root.Release.Namespace $names)
  (print "  " (include "etcd.resume" $root))
  (printf "To accept an outage instead, add: --set upgrade.force=%d" $generation))) }}
{{- end }}
{{- end }}
{{- end }}
