{{- /* The checks of _upgrade.tpl, _lockout.tpl and shrink-job.yaml need Helm's view of the cluster. For other tools, the API server makes them. */}}
{{- $setting := toString .Values.upgrade.admissionPolicy }}
{{- if or (eq $setting "true") (and
  (eq $setting "auto") (.Capabilities.APIVersions.Has "admissionregistration.k8s.io/v1/ValidatingAdmissionPolicy")
  (not (include "etcd.seesCluster" .))) }}
{{- $name := include "etcd.name" . }}
{{- $kubectl := print "kubectl -n " .Release.Namespace }}
{{- $metadata := omit (include "etcd.metadata" . | fromYaml) "namespace" | merge (dict "name" (print $name "." .Release.Namespace ".etcd-dotnet")) }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {{ toJson $metadata }}
spec:
  matchConstraints:
    namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: {{ quote .Release.Namespace }}}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [statefulsets, statefulsets/scale]
        resourceNames: [{{ quote $name }}]
  variables:
    # The object of "kubectl scale" has only the replicas, and omits a zero.
    - {name: isScale, expression: "object.kind == 'Scale'"}
    - {name: before, expression: "oldObject.?spec.?replicas.orValue(0)"}
    - {name: after, expression: "object.?spec.?replicas.orValue(0)"}
    # Zero replicas stop the whole cluster, and leave its members as they are.
    - {name: shrinks, expression: "0 < variables.after && variables.after < variables.before"}
    - {name: ready, expression: "oldObject.?status.?readyReplicas.orValue(0)"}
    - {name: generation, expression: "string(oldObject.metadata.generation)"}
    # Helm writes "force", and would overwrite or conflict with a change by hand. So "allow" is for kubectl, and is never rendered.
    - name: isForced
      expression: >-
        !variables.isScale && ['force', 'allow'].exists(key, object.metadata.?annotations[?'etcd-dotnet/' + key].orValue('') == variables.generation)
    - name: restarts
      expression: >-
        !variables.isScale && object.spec.updateStrategy.type == 'RollingUpdate' && (object.spec.template != oldObject.spec.template
        || oldObject.spec.updateStrategy.type == 'OnDelete' && oldObject.status.?updatedReplicas.orValue(0) < variables.after)
    # The controller has replaced the last pod and no other, so it waits for that one. Replacing it again costs no ready member.
    - name: isLastSick
      expression: >-
        oldObject.spec.updateStrategy.type == 'RollingUpdate' && oldObject.spec.updateStrategy.?rollingUpdate.?partition.orValue(0) == 0
        && oldObject.status.?observedGeneration.orValue(0) == oldObject.metadata.generation && variables.after == variables.before
        && oldObject.status.?updatedReplicas.orValue(0) == 1 && oldObject.status.?currentReplicas.orValue(0) == variables.before - 1
    - name: stages
      expression: >-
        [oldObject, object].map(o, {'only': 0, 'preferred': 1, 'allowed': 2, 'refused': 3}[o.metadata.?annotations[?'etcd-dotnet/plaintext'].orValue(
        o.spec.template.spec.containers[0].args.exists(a, a.startsWith('--listen-client-urls=https')) ? 'refused' : 'only')])
    # Helm records a refused rollback as a revision. The next one would count from it, and Helm 3 would also compute its patch from it.
    - name: override
      expression: >-
        ' To skip this check once, set the value upgrade.force=' + variables.generation + ' ; for a rollback or kubectl, run'
        + ' {{ $kubectl }} annotate statefulset {{ $name }} --overwrite etcd-dotnet/allow=' + variables.generation
        + ' ; then repeat the change. If it was a Helm rollback, first undo this attempt:'
        + ' helm -n {{ .Release.Namespace }} rollback {{ .Release.Name }}'
  validations:
    - expression: "!variables.isScale || !variables.shrinks"
      message: >-
        The surplus pods would remain voters. Set the value replicas and upgrade the chart instead.
        If Helm reports a conflict, add --force-conflicts
    - expression: >-
        variables.isScale || variables.isForced || ![oldObject, object].exists(o, o.metadata.?annotations[?'etcd-dotnet/plaintext'].hasValue())
        || variables.stages[1] - variables.stages[0] in [-1, 0, 1]
      messageExpression: >-
        'This change would lock clients out. Go step by step between no TLS and tls.client.plaintext=preferred, allowed and refused.'
        + variables.override
    # A removed member is not ready.
    - expression: variables.isScale || !variables.shrinks || variables.isForced || variables.ready <= variables.after
      messageExpression: >-
        'The surplus pods would remain voters. Remove them first: {{ $kubectl }} exec {{ $name }}-0 -- etcdctl member shrink --keep '
        + [0, 1, 2, 3, 4, 5, 6].filter(i, i < variables.after).map(i, '{{ $name }}-' + string(i)).join(',')
        + ' ; once they are not ready, lower the value replicas.' + variables.override
    # New pods come first and hold the update back. Without a quorum no pod is ready, so an upgrade that repairs the whole cluster passes.
    - expression: >-
        variables.isForced || !variables.restarts || variables.after > variables.before
        || variables.ready >= variables.after || variables.ready != variables.after / 2 + 1 || variables.isLastSick
      messageExpression: >-
        'Only ' + string(variables.ready) + ' of ' + string(variables.after) + ' members are ready, so restarting one would cost the quorum. '
        + {{ printf "Repair the others first. If this change is the repair: run %s ; apply the change; delete the pods that are not ready; once they are ready, run %s ;" (include "etcd.pause" .) (include "etcd.resume" .) | quote }}
        + variables.override
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {{ toJson $metadata }}
spec:
  policyName: {{ $metadata.name }}
  validationActions: [Deny]
{{- end }}
