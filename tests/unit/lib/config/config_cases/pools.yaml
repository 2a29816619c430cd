# IPAddressPools. tests/unit/lib/config/config_cases_test.c describes the format.
name: every field
objects:
  pool q: {addresses: [10.0.1.0/30], avoidBuggyIPs: true}
  pool p:
    labels: {a: x, b: z}
    addresses: [10.0.0.0/24, "2001:db8::/126", 9.0.0.1-9.0.0.1]
    avoidAddresses: [10.0.0.1, 10.0.0.8/30, 10.0.0.20-10.0.0.30]
    autoAssign: false
config: |
  pool p ranges=10.0.0.0-10.0.0.255,2001:db8::-2001:db8::3,9.0.0.1-9.0.0.1 avoid=10.0.0.1-10.0.0.1,10.0.0.8-10.0.0.11,10.0.0.20-10.0.0.30 a=x b=z manual
  pool q ranges=10.0.1.0-10.0.1.3 avoidBuggy
---
name: whitespace around the bounds of a range
objects:
  pool a: {addresses: ["\t\n 10.0.0.1 \r- 10.0.0.2\v\f "]}
  pool b: {addresses: ["\b10.0.1.1-10.0.1.2"]}
  pool c: {addresses: ["10.0.2.1-10.0.2.2\x0e"]}
  pool d: {addresses: [" - "]}
  pool e: {addresses: ["10.0.3.1- "]}
findings: "error pool b spec.addresses[0] \"\\u000810.0.1.1-10.0.1.2\" has an invalid start IP\n\
  error pool c spec.addresses[0] \"10.0.2.1-10.0.2.2\\u000e\" has an invalid end IP; write both IPs in full\n\
  error pool d spec.addresses[0] \" - \" has an invalid start IP\n\
  error pool e spec.addresses[0] \"10.0.3.1- \" has an invalid end IP; write both IPs in full\n"
config: |
  pool a ranges=10.0.0.1-10.0.0.2
---
name: Unicode spaces and invisible characters
objects:
  pool a: {addresses: ["\u202f10.0.0.1\u00a0-\u200a\u3000 10.0.0.2\u0085"]}
  pool b: {addresses: ["10.0.1.1-\u200b10.0.1.2"]}
  pool c: {addresses: ["10.0.2.1\u201310.0.2.2"]}
  pool d: {addresses: ["10.0.3.0/24\u00a0"]}
findings: |
  error pool b spec.addresses[0] "10.0.1.1-\u200b10.0.1.2" has an invalid end IP; write both IPs in full
  error pool c spec.addresses[0] "10.0.2.1\u201310.0.2.2" is neither a CIDR nor an IP range
  error pool d spec.addresses[0] "10.0.3.0/24\u00a0" is neither a CIDR nor an IP range
config: |
  pool a ranges=10.0.0.1-10.0.0.2
---
name: invalid entries
objects:
  pool a: {addresses: []}
  pool b: {addresses: [10.0.0.0/24, 10.1.0.1]}
  pool c: {addresses: ["2001:db8::1"]}
  pool d: {addresses: [10.0.0.2-10.0.0.1]}
  pool e: {addresses: [10.0.0.1-9]}
  pool f: {addresses: [10.0.0.0/33]}
  pool g: {addresses: ["2001:db8::/129"]}
  pool h: {addresses: [x/24]}
  pool i: {addresses: [10.0.0.0/]}
  pool j: {addresses: [x]}
  pool k: {addresses: [10.0.0.0/24], avoidAddresses: [10.0.0.1, x]}
findings: |
  error pool a spec.addresses the pool has no addresses
  error pool b spec.addresses[1] "10.1.0.1" has no prefix length; write 10.1.0.1/32 for one address
  error pool c spec.addresses[0] "2001:db8::1" has no prefix length; write 2001:db8::1/128 for one address
  error pool d spec.addresses[0] "10.0.0.2-10.0.0.1" has a start IP greater than its end IP
  error pool e spec.addresses[0] "10.0.0.1-9" has an invalid end IP; write both IPs in full
  error pool f spec.addresses[0] "10.0.0.0/33" is neither a CIDR nor an IP range
  error pool g spec.addresses[0] "2001:db8::/129" is neither a CIDR nor an IP range
  error pool h spec.addresses[0] "x/24" is neither a CIDR nor an IP range
  error pool i spec.addresses[0] "10.0.0.0/" is neither a CIDR nor an IP range
  error pool j spec.addresses[0] "x" is neither a CIDR nor an IP range
  strict pool k spec.avoidAddresses[1] "x" is neither a CIDR nor an IP range
---
name: invalid return gateways
objects:
  pool a: {addresses: [10.0.0.0/24], returnGateways: [10.1.0.0/24]}
  pool b: {addresses: ["2001:db8::/64"], returnGateways: ["fe80::1"]}
  pool c: {addresses: [10.0.0.0/24], returnGateways: [127.0.0.1]}
  pool d: {addresses: [10.0.0.0/24], returnGateways: ["2001:db8::1"]}
  pool e: {addresses: [10.0.0.0/24], returnGateways: [10.1.0.1, 10.1.0.2]}
  pool f: {addresses: [10.0.0.0/24], returnGateways: [10.0.0.1]}
  pool g: {addresses: [10.0.0.0/24], avoidAddresses: [10.0.0.1], returnGateways: [10.0.0.1, 224.0.0.1]}
findings: |
  strict pool a spec.returnGateways[0] "10.1.0.0/24" is not an IP address
  strict pool b spec.returnGateways[0] "fe80::1" is a link-local, loopback or non-unicast address; use the gateway's IP in the nodes' subnet
  strict pool c spec.returnGateways[0] "127.0.0.1" is a link-local, loopback or non-unicast address; use the gateway's IP in the nodes' subnet
  strict pool d spec.returnGateways[0] "2001:db8::1" is of an IP family that spec.addresses lacks
  strict pool f spec.returnGateways[0] "10.0.0.1" could be allocated to a Service; add it to spec.avoidAddresses
  strict pool g spec.returnGateways[1] "224.0.0.1" is a link-local, loopback or non-unicast address; use the gateway's IP in the nodes' subnet
---
name: an error quotes at most 100 bytes
objects:
  pool a: {addresses: [x123456789x123456789x123456789x123456789x123456789x123456789x123456789x123456789x123456789x123456789!]}
findings: |
  error pool a spec.addresses[0] "x123456789x123456789x123456789x123456789x123456789x123456789x123456789x123456789x123456789x123456789" is neither a CIDR nor an IP range
---
name: MetalLB accepts a mixed range that ascends when IPv4 is mapped to IPv6, and mapped prefixes
objects:
  pool a: {addresses: ["::fffe:ffff:ffff-0.0.0.0"]}
  pool b: {addresses: ["0.0.0.0-::fffe:ffff:ffff"]}
  pool c: {addresses: ["255.255.255.255-::1:0:0:0"]}
  pool d: {addresses: ["::1:0:0:0-255.255.255.255"]}
  pool e: {addresses: ["::ffff:10.0.0.0/120"]}
  pool f: {addresses: ["::ffff:10.0.0.1"]}
  pool g: {addresses: ["::ffff:10.0.0.x/120"]}
findings: |
  strict pool a spec.addresses[0] "::fffe:ffff:ffff-0.0.0.0" mixes IPv4 and IPv6
  error pool b spec.addresses[0] "0.0.0.0-::fffe:ffff:ffff" mixes IPv4 and IPv6
  strict pool c spec.addresses[0] "255.255.255.255-::1:0:0:0" mixes IPv4 and IPv6
  error pool d spec.addresses[0] "::1:0:0:0-255.255.255.255" mixes IPv4 and IPv6
  strict pool e spec.addresses[0] "::ffff:10.0.0.0/120" is an IPv4-mapped prefix; write it as IPv4
  error pool f spec.addresses[0] "::ffff:10.0.0.1" has no prefix length; write ::ffff:10.0.0.1/32 for one address
  error pool g spec.addresses[0] "::ffff:10.0.0.x/120" is neither a CIDR nor an IP range
---
name: prefix lengths and warnings
objects:
  pool a: {addresses: [10.0.0.0/0030, 10.0.1.7/24, 128.0.0.0/1]}
  pool b: {addresses: ["::/00"]}
findings: |
  warning pool a spec.addresses[1] "10.0.1.7/24" has host bits set and is treated as 10.0.1.0/24
  warning pool b spec.addresses[0] "::/00" covers the entire address space
config: |
  pool a ranges=10.0.0.0-10.0.0.3,10.0.1.0-10.0.1.255,128.0.0.0-255.255.255.255
  pool b ranges=::-ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff
---
name: the longest CIDR
objects:
  pool a: {addresses: ["2001:0db8:0000:0000:0000:0000:255.255.255.255/128"]}
config: |
  pool a ranges=2001:db8::ffff:ffff-2001:db8::ffff:ffff
---
name: the older pool wins an overlap of one IP, and a rejected pool blocks nothing
objects:
  pool z 1: {addresses: [10.0.0.5-10.0.0.9]}
  pool a 2: {addresses: [10.0.1.0/24, 10.0.0.1-10.0.0.5]}
  pool b 3: {addresses: [10.0.0.9-10.0.0.12]}
  pool c 4: {addresses: [10.0.0.10-10.0.1.0, 10.0.0.1-10.0.0.4]}
  pool d 5: {addresses: [10.0.3.5-10.0.3.9, 10.0.2.0/24, 10.0.3.1-10.0.3.5]}
findings: |
  error pool a spec.addresses[1] "10.0.0.1-10.0.0.5" overlaps "10.0.0.5-10.0.0.9" of IPAddressPool z
  error pool b spec.addresses[0] "10.0.0.9-10.0.0.12" overlaps "10.0.0.5-10.0.0.9" of IPAddressPool z
  error pool d spec.addresses[0] "10.0.3.5-10.0.3.9" overlaps "10.0.3.1-10.0.3.5" of this pool
config: |
  advertised c
  advertised z
---
name: the object under admission counts as the newest
options: {newest: a}
objects:
  pool a 1: {addresses: [10.0.0.0/24]}
  pool c 2: {addresses: [10.0.0.0/25]}
  pool b 2: {addresses: [10.0.0.0/26]}
findings: |
  error pool c spec.addresses[0] "10.0.0.0/25" overlaps "10.0.0.0/26" of IPAddressPool b
  error pool a spec.addresses[0] "10.0.0.0/24" overlaps "10.0.0.0/26" of IPAddressPool b
---
name: duplicate names
objects:
  pool p 2: {addresses: [10.0.2.0/32]}
  pool p 1: {addresses: [10.0.1.0/32]}
  pool pp: {addresses: [10.0.3.0/32]}
findings: |
  error pool p metadata.name duplicate IPAddressPool p
config: |
  pool p ranges=10.0.1.0-10.0.1.0
  pool pp ranges=10.0.3.0-10.0.3.0
---
name: serviceAllocation
objects:
  namespace shop-prod: {team: xx}
  namespace shop: {team: x}
  namespace blog: {team: x}
  pool a: {addresses: [10.0.0.1/32], serviceAllocation: {priority: 7}}
  pool b: {addresses: [10.0.0.2/32], serviceAllocation: {namespaces: [shop]}}
  pool c: {addresses: [10.0.0.3/32], serviceAllocation: {namespaceSelectors: [{matchLabels: {team: x}}]}}
  pool d: {addresses: [10.0.0.4/32], serviceAllocation: {namespaceSelectors: [{matchLabels: {team: z}}]}}
  pool e: {addresses: [10.0.0.5/32], serviceAllocation: {serviceSelectors: [{matchLabels: {a: b}}]}}
  pool f:
    addresses: [10.0.0.6/32]
    serviceAllocation:
      namespaces: [zoo, shop-prod]
      namespaceSelectors: [{matchLabels: {team: xx}}]
      serviceSelectors:
      - matchLabels: {a: b, c: d}
      - matchExpressions: [{key: e, operator: NotIn, values: [f, g]}, {key: h, operator: Exists}]
config: |
  pool a ranges=10.0.0.1-10.0.0.1 allocation priority=7 services={}
  pool b ranges=10.0.0.2-10.0.0.2 allocation restricted namespaces=shop
  pool c ranges=10.0.0.3-10.0.0.3 allocation restricted namespaces=blog,shop
  pool d ranges=10.0.0.4-10.0.0.4 allocation restricted
  pool e ranges=10.0.0.5-10.0.0.5 allocation services={a=b}
  pool f ranges=10.0.0.6-10.0.0.6 allocation restricted namespaces=shop-prod,zoo services={a=b,c=d},{e notin (f,g),h}
---
name: invalid serviceAllocation
objects:
  pool a: {addresses: [10.0.0.1/32], serviceAllocation: {namespaces: [x, z, w, z, x]}}
  pool b: {addresses: [10.0.0.2/32], serviceAllocation: {namespaceSelectors: [{}, {}]}}
  pool c: {addresses: [10.0.0.3/32], serviceAllocation: {serviceSelectors: [{}, {matchExpressions: [{key: a, operator: In}]}]}}
  pool d: {addresses: [10.0.0.4/32], serviceAllocation: {namespaces: [x, xx]}}
findings: |
  error pool a spec.serviceAllocation.namespaces "z" is listed twice
  error pool b spec.serviceAllocation.namespaceSelectors the same selector is listed twice
  error pool c spec.serviceAllocation.serviceSelectors[1] key "a": operator In needs values
config: |
  advertised d
