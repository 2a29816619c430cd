{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /*
Rejects the values with which a speaker cannot start. The templates print nothing.
tests/helm/test_limits.py compares the limits with include/metallb/speaker_settings.h and with the programs.
*/ -}}

{{- /* Takes the chart's context. */ -}}
{{- define "metallb.checkSpeaker" -}}
{{- $s := .Values.speaker }}
{{- range $key, $limits := dict
  "bgpGracefulShutdownTime" (dict "min" "1ms" "max" "20s" "zero" true)
  "l2GracefulRestartTime" (dict "min" "1s" "max" "10m" "zero" true)
  "heartbeatTimeout" (dict "min" "60ms" "max" "100s") }}
{{- include "metallb.checkDuration" (merge (dict "path" (print "speaker.settings." $key) "value" (index $s.settings $key)) $limits) }}
{{- end }}
{{- include "metallb.checkDuration" (dict "path" "nodeChecks.timeout" "value" .Values.nodeChecks.timeout "min" "2s" "max" "1m") }}
{{- include "metallb.checkPorts" . }}
{{- include "metallb.checkPatterns" (dict "path" "speaker.settings.excludeInterfaces" "value" $s.settings.excludeInterfaces) }}
{{- with $s.memberlist.mlBindAddrOverride }}
{{- if and $s.memberlist.enabled (not (include "metallb.ipBits" (toString .))) }}
{{- fail (printf "speaker.memberlist.mlBindAddrOverride: %s is not an IP address" (toJson .)) }}
{{- end }}
{{- end }}
{{- if $s.securityContext.runAsNonRoot }}
{{- fail "speaker.securityContext.runAsNonRoot: the speaker's capabilities are effective only for root; remove this value" }}
{{- end }}
{{- end }}

{{- /* Fails unless .value, at .path, is unset, a duration from .min to .max or, with .zero, 0. */ -}}
{{- define "metallb.checkDuration" -}}
{{- if not (kindIs "invalid" .value) }}
{{- $text := toString .value }}
{{- /* dateModify returns the date unchanged if the text is no duration. */}}
{{- $start := toDate "2006" "2000" }}
{{- $end := dateModify $text $start }}
{{- $outside := or ($end.Before (dateModify .min $start)) ($end.After (dateModify .max $start)) }}
{{- if and $outside (not (and .zero (regexMatch `^(0|(0+(\.0+)?(ms|s|m|h))+)$` $text))) }}
{{- fail (printf "%s: %s is invalid; use %sa duration from %s to %s" .path (toJson .value) (ternary "" "0 or " (not .zero)) .min .max) }}
{{- end }}
{{- end }}
{{- end }}

{{- /*
Fails unless .value, at .path, is unset, an unprivileged port or one of .also. If the speaker listens on the port, .used has
the paths of its other ports of that protocol, by number, and the port is added.
*/ -}}
{{- define "metallb.checkPort" -}}
{{- if not (kindIs "invalid" .value) }}
{{- $text := toString .value }}
{{- if not (or (has $text .also) (and (regexMatch "^[1-9][0-9]{3,4}$" $text) (ge (atoi $text) 1024) (le (atoi $text) 65535))) }}
{{- fail (printf "%s: %s is invalid; use %s" .path (toJson .value) (append .also "a port from 1024 to 65535" | join " or ")) }}
{{- end }}
{{- with get .used $text }}{{ fail (printf "%s and %s are both %s; use different ports" $.path . $text) }}{{ end }}
{{- if ne $text "0" }}{{ $_ := set .used $text .path }}{{ end }}
{{- end }}
{{- end }}

{{- /* Checks the ports that a speaker binds in the host network. Takes the chart's context. */ -}}
{{- define "metallb.checkPorts" -}}
{{- $s := .Values.speaker }}
{{- $tcp := dict }}{{ $udp := dict }}{{ $off := list "0" }}
{{- if and .Values.dataPlane.keepConnections (ne (toString .Values.dataPlane.enabled) "false") }}{{ $_ := set $udp "7948" "the port of dataPlane.keepConnections" }}{{ end }}
{{- range $used := list $tcp $udp }}
{{- include "metallb.checkPort" (dict "path" "speaker.memberlist.mlBindPort" "value" $s.memberlist.mlBindPort "also" list
  "used" (ternary dict $used (not $s.memberlist.enabled))) }}
{{- end }}
{{- include "metallb.checkPort" (dict "path" "speaker.settings.heartbeatPort" "value" $s.settings.heartbeatPort "also" $off "used" $udp) }}
{{- include "metallb.checkPort" (dict "path" "speaker.settings.bgpListenPort" "value" $s.settings.bgpListenPort "also" (list "0" "179") "used" $tcp) }}
{{- include "metallb.checkPort" (dict "path" "prometheus.metricsPort" "value" .Values.prometheus.metricsPort "also" $off "used" $tcp) }}
{{- include "metallb.checkPort" (dict "path" "speaker.livenessProbe.port" "value" $s.livenessProbe.port "used" $tcp
  "also" (ternary $off list (not (or $s.livenessProbe.enabled $s.readinessProbe.enabled)))) }}
{{- end }}

{{- /*
Fails unless .value, at .path, is empty or a list of regular expressions that the speaker compiles. The speaker uses PCRE2,
and Helm has only Go's parser, which accepts more in some places. So a pattern must also keep to the syntax in $common.
*/ -}}
{{- define "metallb.checkPatterns" -}}
{{- $escaped := `\\[ -/:-@\[-\x60{-~]` }}
{{- $member := printf `([^\pC\\\[\]-]|%s)` $escaped }}
{{- $set := `(\\[dDsSwW]|\[:[a-z]+:\])` }}
{{- $class := printf `\[\^?-?(%s(-%s)?|%s-%s-|%s)+-?\]` $member $member $member $member $set }}
{{- $atom := printf `([^\pC\\\[\](){}|*+?^$]|%s|\\[dDsSwW]|%s|\))` $escaped $class }}
{{- $common := printf `^(%s(([*+?]|\{\d\d?(,\d?\d?)?\})\??)?|[(|^$]|\\[AbBz]|\(\?(i?:|i\)|[=!]))*$` $atom }}
{{- if and .value (or (not (kindIs "slice" .value)) (gt (len .value) 1000)) }}
{{- fail (printf "%s: must be a list of at most 1000 regular expressions" .path) }}
{{- end }}
{{- range $i, $pattern := .value | default list }}
{{- if not (kindIs "string" $pattern) }}{{ fail (printf "%s[%d]: %s must be of type string" $.path $i (toJson $pattern)) }}{{ end }}
{{- /* With an empty alternative, every valid pattern matches. Go has no lookahead, so a group stands in for it. */}}
{{- $compiles := regexMatch (print "|" (regexReplaceAll `\(\?[=!]` $pattern "(?:")) "" }}
{{- /* PCRE2 rejects a class that looks like [:alpha:], [.a.] or [=a=]. */}}
{{- $plain := regexReplaceAll `(\[[^\]]*)\[:[a-z]+:\]` (regexReplaceAll `\\[\]\\]` $pattern "a") "${1}a" }}
{{- $posixName := regexMatch `\[(:[^\]]*:|\.[^\]]*\.|=[^\]]*=)\]` $plain }}
{{- if or (not $compiles) $posixName (gt (len $pattern) 250) (not (regexMatch $common $pattern)) }}
{{- fail (printf "%s[%d]: %q is invalid; use a regular expression of at most 250 characters, with only literals, classes, groups, anchors, lookaheads and quantifiers, such as \"^wg[0-9]+$\"" $.path $i $pattern) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Checks the TLS flags of all programs, .minVersion, .cipherSuites and .curvePreferences, as lib/serve/tls.c does. */ -}}
{{- define "metallb.checkTLS" -}}
{{- if not (has .minVersion (list "" "VersionTLS10" "VersionTLS11" "VersionTLS12" "VersionTLS13")) }}
{{- fail (printf "tls.minVersion: %s is invalid; use VersionTLS12 or VersionTLS13" (toJson .minVersion)) }}
{{- end }}
{{- with .cipherSuites }}
{{- $aead := "AES_128_GCM_SHA256|AES_256_GCM_SHA384" }}
{{- $known := printf "^TLS_(%s|((ECDHE_ECDSA|ECDHE_RSA|DHE_RSA)_WITH_)?CHACHA20_POLY1305_SHA256|ECDHE_(ECDSA|RSA)_WITH_CHACHA20_POLY1305|%s|%s)$" $aead
  (printf "(ECDHE_ECDSA|ECDHE_RSA|DHE_RSA|RSA)_WITH_(%s|(AES_(128|256)_CBC|3DES_EDE_CBC|RC4_128)_SHA|AES_128_CBC_SHA256)" $aead)
  "(ECDHE_ECDSA|ECDHE_RSA)_WITH_AES_256_CBC_SHA384|(DHE_RSA|RSA)_WITH_AES_256_CBC_SHA256" }}
{{- range splitList "," (toString .) }}
{{- if not (regexMatch $known (trimAll " " .)) }}
{{- fail (printf "tls.cipherSuites: %q is invalid; use the IANA names of AES-GCM, AES-CBC or ChaCha20 suites, separated by commas" .) }}
{{- end }}
{{- end }}
{{- end }}
{{- with .curvePreferences }}
{{- $curves := list }}
{{- range splitList "," (toString .) }}{{ $curves = append $curves (trimAll " " .) }}{{ end }}
{{- if or (without $curves "23" "24" "25" "29" "4587" "4588" "4589") (ne (len $curves) (len (uniq $curves))) }}
{{- fail (printf "tls.curvePreferences: %s is invalid; use one or more of 23, 24, 25, 29 and 4587 to 4589, separated by commas" (toJson .)) }}
{{- end }}
{{- end }}
{{- end }}
