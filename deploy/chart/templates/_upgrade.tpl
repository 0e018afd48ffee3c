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

{{/* The commands that pause and resume the rolling update. The chart does not set updateStrategy, so upgrades leave it as it is. */}}
{{- define "etcd.pause" -}}
kubectl -n {{ .Release.Namespace }} patch statefulset {{ include "etcd.name" . }} -p '{"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":null}}}'
{{- end }}

{{- define "etcd.resume" -}}
kubectl -n {{ .Release.Namespace }} patch statefulset {{ include "etcd.name" . }} -p '{"spec":{"updateStrategy":null}}'
{{- end }}

{{/* (list ROOT COUNT): the command that waits for that many ready pods. Waiting for a pod by name fails until it is recreated. */}}
{{- define "etcd.waitForReady" -}}
kubectl -n {{ (first .).Release.Namespace }} wait statefulset {{ include "etcd.name" (first .) }} --for 'jsonpath={.status.availableReplicas}={{ last . }}'
{{- end }}

{{- define "etcd.podChecksum" -}}
{{ include "etcd.member" . | fromYaml | toJson | sha256sum }}
{{- end }}

{{/* Not empty if this release changes the pod template of the live StatefulSet. */}}
{{- define "etcd.changesPods" -}}
{{- with include "etcd.live" . | fromJson }}
{{- if ne (dig "metadata" "annotations" "etcd-dotnet/pod-checksum" "" .) (include "etcd.podChecksum" $) }}true{{ end }}
{{- end }}
{{- end }}

{{/* Not empty if the update may stop at the last pod, which cannot become ready without a quorum. */}}
{{- define "etcd.mayStall" -}}
{{- $status := include "etcd.live" . | fromJson | dig "status" dict }}
{{- if and (gt (int .Values.replicas) 1) $status.replicas (not $status.readyReplicas) }}
{{- if or (include "etcd.changesPods" .) (lt (int $status.updatedReplicas) (int $status.replicas)) }}true{{ end }}
{{- end }}
{{- end }}

{{/* Not empty if the rolling update is paused. */}}
{{- define "etcd.isPaused" -}}
{{ if include "etcd.live" . | fromJson | dig "spec" "updateStrategy" "type" "" | eq "OnDelete" }}true{{ end }}
{{- end }}

{{/* Fails if rolling out the pod template would cost the quorum. */}}
{{- define "etcd.requireSpareMember" -}}
{{- $generation := include "etcd.live" $ | fromJson | dig "metadata" "generation" 0 | int }}
{{- $restarts := and (include "etcd.changesPods" $) (not (include "etcd.isPaused" $)) }}
{{- if and $restarts (ne (int $.Values.upgrade.force) $generation) }}
{{- $pods := include "etcd.eachMember" (list $ "POD") | splitList "," }}
{{- $sick := $pods }}
{{- range $name := $pods }}
{{- $pod := lookup "v1" "Pod" $.Release.Namespace $name }}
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
  (print "  " (include "etcd.pause" $))
  "  (repeat this upgrade)"
  (printf "  kubectl -n %s delete pod %s --ignore-not-found" $.Release.Namespace $names)
  (print "  " (include "etcd.waitForReady" (list $ (len $pods))) " --timeout 10m &&")
  (print "  " (include "etcd.resume" $))
  (printf "To accept an outage instead, add: --set upgrade.force=%d" $generation))) }}
{{- end }}
{{- end }}
{{- end }}
