{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /*
Validates the IP ranges of pools as lib/config/ranges.c does, because no webhook runs during the first installation.
An IP is a string of 32 or 128 binary digits, so IPs of one family compare as strings.
*/ -}}

{{- /* The digits of an IPv4 address, or "invalid". */ -}}
{{- define "metallb.ipv4Bits" -}}
{{- $octet := "(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])" }}
{{- if regexMatch (printf `^%s(\.%s){3}$` $octet $octet) . }}
{{- range splitList "." . }}{{ printf "%08b" (atoi .) }}{{ end }}
{{- else }}invalid
{{- end }}
{{- end }}

{{- /* The digits of IPv6 groups that are separated by single colons. The result contains "invalid" if a group is. */ -}}
{{- define "metallb.groupBits" -}}
{{- range ternary list (splitList ":" .) (eq . "") }}
{{- if regexMatch "^[0-9a-fA-F]{1,4}$" . }}{{ printf "%016b" (int (print "0x" .)) }}
{{- else }}{{ include "metallb.ipv4Bits" . }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The digits of an IP, or nothing if it is invalid. An IPv4-mapped address counts as IPv4. */ -}}
{{- define "metallb.ipBits" -}}
{{- $bits := include "metallb.ipv4Bits" . }}
{{- if and (contains ":" .) (not (regexMatch `\..*:` .)) }}
{{- $halves := splitList "::" . }}
{{- $head := include "metallb.groupBits" (first $halves) }}
{{- $tail := include "metallb.groupBits" (last $halves) }}
{{- $zeros := sub 128 (len (print $head $tail)) | int }}
{{- if and (eq (len $halves) 1) (eq (len $head) 128) }}{{ $bits = $head }}
{{- else if and (eq (len $halves) 2) (gt $zeros 0) }}{{ $bits = print $head (repeat $zeros "0") $tail }}
{{- end }}
{{- end }}
{{- if not (contains "invalid" $bits) }}{{ regexReplaceAll "^0{80}1{16}" $bits "" }}{{ end }}
{{- end }}

{{- /* Parses the CIDR or range in .text, and sets either .first and .last, or .error. Prints nothing. */ -}}
{{- define "metallb.parseRange" -}}
{{- if contains "-" .text }}
{{- $ends := splitn "-" 2 .text }}
{{- $first := include "metallb.ipBits" (trim $ends._0) }}
{{- $last := include "metallb.ipBits" (trim $ends._1) }}
{{- if not $first }}{{ $_ := set . "error" "has an invalid start IP" }}
{{- else if not $last }}{{ $_ := set . "error" "has an invalid end IP; write both IPs in full" }}
{{- else if ne (len $first) (len $last) }}{{ $_ := set . "error" "mixes IPv4 and IPv6" }}
{{- else if gt $first $last }}{{ $_ := set . "error" "has a start IP greater than its end IP" }}
{{- else }}{{ $_ := merge . (dict "first" $first "last" $last) }}
{{- end }}
{{- else }}
{{- $parts := splitn "/" 2 .text }}
{{- $ip := include "metallb.ipBits" $parts._0 }}
{{- $length := $parts._1 | default "" }}
{{- $hostBits := sub (len $ip) (atoi $length) | int }}
{{- if and $ip (not (contains "/" .text)) }}
{{- $_ := set . "error" (printf "has no prefix length; write %s/%d for one address" .text (len $ip)) }}
{{- else if and (eq (len $ip) 32) (contains ":" .text) }}{{ $_ := set . "error" "is an IPv4-mapped prefix; write it as IPv4" }}
{{- else if and $ip (regexMatch "^0*[0-9]{1,3}$" $length) (ge $hostBits 0) }}
{{- $network := trunc (atoi $length) $ip }}
{{- $_ := merge . (dict "first" (print $network (repeat $hostBits "0")) "last" (print $network (repeat $hostBits "1"))) }}
{{- else }}{{ $_ := set . "error" "is neither a CIDR nor an IP range" }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Why .ip cannot be a return gateway of a pool with the parsed .ranges and .avoided ranges, or nothing. */ -}}
{{- define "metallb.gatewayError" -}}
{{- $hasFamily := false }}{{ $allocatable := false }}
{{- range .ranges }}
{{- if eq (len .first) (len $.ip) }}
{{- $hasFamily = true }}
{{- if and (le .first $.ip) (ge .last $.ip) }}{{ $allocatable = true }}{{ end }}
{{- end }}
{{- end }}
{{- range .avoided }}
{{- if and (eq (len .first) (len $.ip)) (le .first $.ip) (ge .last $.ip) }}{{ $allocatable = false }}{{ end }}
{{- end }}
{{- /* IPv4: 0.0.0.0, 255.255.255.255, 127/8, 169.254/16 and 224/4. IPv6: ::, ::1, fe80::/10 and ff00::/8. */}}
{{- $special := ternary "^(0{32}|1{32}|01111111|1010100111111110|1110)" "^(0{127}|1111111010|1{8})" (eq (len .ip) 32) }}
{{- if not .ip }}is not an IP address
{{- else if regexMatch $special .ip }}is a link-local, loopback or non-unicast address; use the gateway's IP in the nodes' subnet
{{- else if not $hasFamily }}is of an IP family that spec.addresses lacks
{{- else if $allocatable }}could be allocated to a Service; add it to spec.avoidAddresses
{{- end }}
{{- end }}

{{- /*
Fails if a range or gateway of the pool .name with .spec is invalid, and adds the pool's ranges to .sorted.
.stored has the addresses of the pool in the cluster. Prints nothing.
*/ -}}
{{- define "metallb.checkRanges" -}}
{{- if not .spec.addresses }}
{{- fail (printf "IPAddressPool %s: spec.addresses: the pool has no addresses" .name) }}
{{- end }}
{{- $ranges := list }}{{ $avoided := list }}
{{- range $i, $text := .spec.addresses }}
{{- $range := dict "text" $text "pool" $.name "index" $i "stored" (has $text $.stored) }}
{{- include "metallb.parseRange" $range }}
{{- with $range.error }}{{ fail (printf "IPAddressPool %s: spec.addresses[%d]: %+q %s" $.name $i $text .) }}{{ end }}
{{- include "metallb.addRange" (dict "sorted" $.sorted "range" $range) }}
{{- $ranges = append $ranges $range }}
{{- end }}
{{- range $i, $text := .spec.avoidAddresses }}
{{- $range := dict "text" $text }}
{{- with include "metallb.ipBits" $text }}{{ $range = dict "first" . "last" . }}
{{- else }}{{ include "metallb.parseRange" $range }}
{{- end }}
{{- with $range.error }}{{ fail (printf "IPAddressPool %s: spec.avoidAddresses[%d]: %+q %s" $.name $i $text .) }}{{ end }}
{{- $avoided = append $avoided $range }}
{{- end }}
{{- range $i, $text := .spec.returnGateways }}
{{- with include "metallb.gatewayError" (dict "ip" (include "metallb.ipBits" $text) "ranges" $ranges "avoided" $avoided) }}
{{- fail (printf "IPAddressPool %s: spec.returnGateways[%d]: %+q %s" $.name $i $text .) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Adds the parsed .range to the dictionary .sorted, which `range` visits by IP family and first IP. Prints nothing. */ -}}
{{- define "metallb.addRange" -}}
{{- $_ := set .range "order" (len .sorted) }}
{{- $_ := set .sorted (printf "%d %s %09d" (len .range.first) .range.first .range.order) .range }}
{{- end }}

{{- /* Adds the ranges of the cluster's pools to .sorted. Prints nothing. */ -}}
{{- define "metallb.addLiveRanges" -}}
{{- range $name, $pool := include "metallb.liveObjects" (dict "root" .root "key" "ipAddressPools") | fromJson }}
{{- range $pool.spec.addresses }}
{{- $range := dict "text" . "pool" $name "live" true }}
{{- include "metallb.parseRange" $range }}
{{- if not $range.error }}{{ include "metallb.addRange" (dict "sorted" $.sorted "range" $range) }}{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{- /*
Takes the dictionary of metallb.addRange, to which the cluster's ranges were added first. Fails if two ranges of the values
overlap. Prints a line with an error for each new range that overlaps another pool in the cluster.
*/ -}}
{{- define "metallb.checkOverlaps" -}}
{{- $open := list }}
{{- range $range := . }}
{{- $overlapping := list }}
{{- range $open }}
{{- if and (eq (len .first) (len $range.first)) (ge .last $range.first) }}
{{- $overlapping = append $overlapping . }}
{{- $earlier := lt .order $range.order | ternary . $range }}
{{- $later := lt .order $range.order | ternary $range . }}
{{- $error := printf "IPAddressPool %s: spec.addresses[%d]: %+q overlaps %+q of IPAddressPool %s" $later.pool $later.index $later.text $earlier.text $earlier.pool }}
{{- if not $earlier.live }}{{ fail $error }}
{{- else if not (or $later.live $later.stored (eq $earlier.pool $later.pool)) }}
{{- println $error "in the cluster; to move addresses to another pool, follow the steps in docs/how-to/pools.md" }}
{{- end }}
{{- end }}
{{- end }}
{{- $open = append $overlapping $range }}
{{- end }}
{{- end }}
