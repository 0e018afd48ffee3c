{{- /* Rules for TLS, users, issuers and the browser. A new cluster's members start together, so what the server would refuse is refused here. */}}
{{- $tls := .Values.tls.client }}
{{- $auto := include "etcd.autoTls" . }}
{{- $browser := .Values.browser }}
{{- $oidc := $browser.oidc }}
{{- $plaintext := $tls.plaintext }}
{{- $hasVersions := ne (join "," $tls.caVersions) "1" }}
{{- $issuers := .Values.auth.issuers }}
{{- $audiences := list }}
{{- range $issuers }}{{ $audiences = append $audiences (include "etcd.text" .audience) }}{{ end }}
{{- range $message, $isBroken := dict
  "tls.client takes either auto, existingSecret or issuerRef" (and $auto (include "etcd.tlsSecret" (list . "client")))
  "tls.client.existingCaSecret or caVersions needs auto" (and (or $tls.existingCaSecret $hasVersions) (not $auto))
  "tls.client takes either existingCaSecret or caVersions" (and $tls.existingCaSecret $hasVersions)
  "tls.client.plaintext or caBundle needs auto, existingSecret or issuerRef" (and (or $tls.caBundle (ne $plaintext "refused")) (eq (include "etcd.plaintext" .) "only"))
  "tls.client.caBundle takes only whole PEM certificates" (and $tls.caBundle (not (regexMatch "^(\\s*-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----)+\\s*$" $tls.caBundle)))
  "tls.client.clientCertAuth needs plaintext=refused, or clients could avoid it" (and $tls.clientCertAuth (ne $plaintext "refused"))
  "users, auth.issuers or browser needs auth.enabled" (and (or .Values.users $issuers $browser.enabled) (not .Values.auth.enabled))
  "auth.issuerCaConfigMap needs auth.issuers" (and .Values.auth.issuerCaConfigMap (not $issuers))
  "the browser has no client certificate, which tls.client.clientCertAuth needs" (and $browser.enabled $tls.clientCertAuth)
  "browser.oidc needs issuer, clientId and browser.url" (and $browser.enabled (values $oidc | compact) (not (and $oidc.issuer $oidc.clientId $browser.url)))
  "browser.oidc.issuer needs an entry in auth.issuers" (and $browser.enabled $oidc.issuer (not $issuers))
  "browser.oidc.token=id needs an entry in auth.issuers whose audience is the clientId" (and $browser.enabled (eq (toString $oidc.token) "id") (not (has (include "etcd.text" $oidc.clientId) $audiences)))
  "browser.ingress needs networkPolicy.browser, to admit the ingress controller" (and $browser.enabled $browser.ingress.enabled .Values.networkPolicy.enabled (not .Values.networkPolicy.browser))
  "browser.ingress needs a browser.url with https" (and $browser.enabled $browser.ingress.enabled (not (hasPrefix "https" (toString $browser.url)))) }}
{{- if $isBroken }}{{ fail $message }}{{ end }}
{{- end }}

{{- /* buildCustomCert fails unless it can parse a certificate and a key. A broken bundle would reach all clients at once. */}}
{{- range include "etcd.certificates" ($tls.caBundle | default "") | fromJsonArray }}
{{- $_ := buildCustomCert (b64enc .) (genPrivateKey "ecdsa" | b64enc) }}
{{- end }}
{{- with and $tls.existingCaSecret (include "etcd.existingEntry" (list . $tls.existingCaSecret "tls.key")) }}
{{- $ca := buildCustomCert (include "etcd.existingEntry" (list $ $tls.existingCaSecret "tls.crt") | b64enc) (b64enc .) }}
{{- /* Helm has no function that reads extensions. This is the DER of basicConstraints with CA:TRUE. */}}
{{- $der := regexReplaceAll "-----[^-]+-----|\\s" (include "etcd.certificates" $ca.Cert | fromJsonArray | first) "" | b64dec }}
{{- if not (regexMatch "0603551d13(0101..)?04..30..0101ff" (printf "%x" $der)) }}
{{- fail "tls.client.existingCaSecret holds no CA; a server's certificate goes in existingSecret" }}
{{- end }}
{{- /* Fails if the key is not the certificate's. */}}
{{- $_ := genSignedCertWithKey "trial" nil nil 1 $ca (genPrivateKey "ecdsa") }}
{{- end }}

{{- /* A cluster that runs with authentication has stored root's password, so a refusal would only block its upgrade. */}}
{{- if and .Values.auth.existingSecret (not (include "etcd.live" . | contains "ETCD_INITIAL_ROOT_PASSWORD")) }}
{{- $password := lookup "v1" "Secret" .Release.Namespace (include "etcd.text" .Values.auth.existingSecret) | dig "data" "password" "" | b64dec }}
{{- if or (gt (len $password) 72) (regexMatch "[\r\n]" $password) }}
{{- fail "auth.existingSecret needs a password of at most 72 bytes, without a line break" }}
{{- end }}
{{- end }}

{{- $accounts := dict }}
{{- $users := include "etcd.users" . | fromJson }}
{{- range $name, $user := $users }}
{{- range $service := concat ($user.owns | default list) ($user.views | default list) }}
{{- with include "etcd.teamProblem" (list $service $users) }}{{ fail (printf "users.%s cannot own or view '%s': that %s" $name $service .) }}{{ end }}
{{- end }}
{{- $grants := include "etcd.grants" (list $name $users) }}
{{- $password := and $user.existingSecret (include "etcd.existingEntry" (list $ $user.existingSecret "password")) | default "" }}
{{- $account := and $user.serviceAccount (print $user.namespace "/" $user.serviceAccount) | default "" }}
{{- range $message, $isBroken := dict
  "needs a permission: service, owns, views, read, readWrite, locks or editSettings" (not $grants)
  "needs service, for [service] in locks" (and (join "," $user.locks | lower | replace "[[service]]" "" | contains "[service]") (not $user.service))
  "takes no placeholder but [service] in locks" (join "," $user.locks | lower | replace "[service]" "" | regexMatch "\\[[\\w -]+\\]")
  "expands [service] only in locks: elsewhere, write the service's name" (and $user.service (list $user.read $user.readWrite $user.settingsPrefix | toJson | lower | contains "[service]"))
  "takes prefixes, not patterns: remove the * at the end" (contains "%2A," $grants)
  "takes either existingSecret or passwordVersions" (and $user.existingSecret (gt (len ($user.passwordVersions | default list)) 1))
  "takes either existingSecret or password=false" (and $user.existingSecret (not (dig "password" true $user)))
  "needs a password of at most 72 bytes, without a line break" (or (gt (len $password) 72) (regexMatch "[\r\n]" $password))
  (print "has the service account of users." (get $accounts $account)) (and $account (hasKey $accounts $account)) }}
{{- if $isBroken }}{{ fail (print "users." $name " " $message) }}{{ end }}
{{- end }}
{{- $_ := set $accounts $account $name }}
{{- end }}

{{- $seen := list }}
{{- range include "etcd.issuers" . | fromJsonArray }}
{{- if has (list .issuer .audience) $seen }}{{ fail (printf "auth.issuers lists %s twice with the audience %s" .issuer .audience) }}{{ end }}
{{- $seen = append $seen (list .issuer .audience) }}
{{- end }}

{{- $variables := include "etcd.accessVariables" . | fromJson }}
{{- range $name, $value := $variables }}
{{- /* Linux starts no program with a variable of 128 KiB. */}}
{{- if gt (len $value) 130000 }}{{ fail (printf "%s would exceed 130,000 bytes: declare fewer users, prefixes or rules" $name) }}{{ end }}
{{- end }}
{{- $taken := concat (keys $variables) (empty $auto | ternary list (list "ETCD_CERT_FILE" "ETCD_KEY_FILE" "ETCD_AUTO_TLS" "ETCD_ISSUING_CA")) }}
{{- range include "etcd.extraVariables" . | fromJsonArray }}
{{- if or (has . $taken) (and $variables.ETCD_MANAGED_USERS (hasPrefix "ETCD_MANAGED_" .)) }}
{{- fail (printf "%s in extraEnv, or its flag in extraArgs, conflicts with the chart's TLS, users or auth.issuers: remove it, or set tls.client.auto=false, or remove that value (for users, see docs/kubernetes.md first)" .) }}
{{- end }}
{{- end }}
