# Advertisements and Communities. tests/unit/lib/config/config_cases_test.c describes the format.
name: every field of an L2Advertisement
objects:
  node n3: {zone: b, disk: ssd}
  node n2: {zone: a, disk: ssd}
  node n1: {zone: a}
  node n1 2: {zone: a}
  l2 b: {spreadConnections: true, preferredNodeSelectors: [{weight: 1, preference: {matchLabels: {zone: b}}}]}
  l2 a:
    interfaces: [eth1, eth0]
    nodeSelectors: [{matchLabels: {zone: a}}]
    serviceSelectors: [{matchLabels: {app: web}}]
    conflictPolicy: Yield
    preferredNodeSelectors:
    - {weight: 100, preference: {}}
    - {weight: 10, preference: {matchLabels: {disk: ssd}}}
config: |
  l2 a interfaces=eth1,eth0 nodes=n1,n2 services={app=web} n1+100 n2+110 yield
  l2 b nodes=n1,n2,n3 n3+1 spread
---
name: a pool keeps one of several equivalent L2Advertisements
objects:
  node n1: {zone: a}
  node n2: {zone: b}
  pool p: {addresses: [10.0.0.0/24]}
  pool q: {addresses: [10.0.1.0/24]}
  l2 a: {ipAddressPools: [p]}
  l2 b: {nodeSelectors: [{}]}
  l2 c: {nodeSelectors: [{matchLabels: {zone: a}}]}
  l2 d: {nodeSelectors: [{matchLabels: {zone: b}}]}
  l2 e: {interfaces: [x, z]}
  l2 f: {interfaces: [z, x]}
  l2 g: {interfaces: [xz]}
  l2 h: {interfaces: [w, z]}
  l2 i: {conflictPolicy: Yield}
  l2 j: {spreadConnections: true}
  l2 k: {serviceSelectors: [{matchLabels: {a: b}}]}
  l2 l: {preferredNodeSelectors: [{weight: 1, preference: {}}]}
  l2 m: {preferredNodeSelectors: [{weight: 1, preference: {}}]}
  l2 o: {conflictPolicy: Warn}
config: |
  advertised p l2=a,c,d,e,g,h,i,j,k,l,m,o
  advertised q l2=b,c,d,e,g,h,i,j,k,l,m,o
---
name: selectors that differ in one part are not duplicates
objects:
  l2 a:
    serviceSelectors:
    - {}
    - matchLabels: {a: b}
    - matchLabels: {a: c}
    - matchLabels: {c: b}
    - matchLabels: {ab: ""}
    - matchLabels: {a: b, c: d}
    - matchExpressions: [{key: a, operator: In, values: [b]}]
    - matchExpressions: [{key: a, operator: In, values: [c]}]
    - matchExpressions: [{key: c, operator: In, values: [b]}]
    - matchExpressions: [{key: a, operator: NotIn, values: [b]}]
    - matchExpressions: [{key: a, operator: In, values: [b, c]}]
    - matchExpressions: [{key: a, operator: In, values: [bc]}]
    - matchExpressions: [{key: a, operator: In, values: [b]}, {key: a, operator: In, values: [c]}]
---
name: invalid L2Advertisements
objects:
  l2 a: {ipAddressPools: [p, p]}
  l2 b: {ipAddressPoolSelectors: [{}, {}]}
  l2 c: {nodeSelectors: [{matchExpressions: [{key: a, operator: In, values: [x, x]}]}]}
  l2 d: {serviceSelectors: [{matchExpressions: [{key: a, operator: In, values: [x, z]}, {key: a, operator: In, values: [z, x]}]}]}
  l2 e: {preferredNodeSelectors: [{weight: 1, preference: {}}, {weight: 1, preference: {matchExpressions: [{key: a, operator: In}]}}]}
  l2 f: {}
findings: |
  error l2 a spec.ipAddressPools "p" is listed twice
  error l2 b spec.ipAddressPoolSelectors the same selector is listed twice
  error l2 c spec.nodeSelectors[0] value "x" occurs twice in the expression on "a"
  error l2 d spec.serviceSelectors[0] the selector has the same expression twice
  error l2 e spec.preferredNodeSelectors[1] key "a": operator In needs values
config: |
  l2 f
---
name: pools are selected by full name or by label, once each
objects:
  pool bad: {addresses: []}
  pool p: {addresses: [10.0.0.0/24], labels: {tier: a}}
  pool pp: {addresses: [10.0.1.0/24], labels: {tier: aa}}
  pool q: {addresses: [10.0.2.0/24]}
  bgp all: {}
  bgp both: {ipAddressPools: [q, p], ipAddressPoolSelectors: [{matchExpressions: [{key: tier, operator: Exists}]}]}
  bgp label: {ipAddressPoolSelectors: [{matchLabels: {tier: aa}}]}
  bgp name: {ipAddressPools: [p]}
  bgp none: {ipAddressPools: [ppp, bad], peers: [r]}
findings: |
  error pool bad spec.addresses the pool has no addresses
  warning bgp none spec.ipAddressPools IPAddressPool ppp not found
  warning bgp none spec.peers BGPPeer r not found
config: |
  advertised p bgp=all,both,name
  advertised pp bgp=all,both,label
  advertised q bgp=all,both
---
name: admission does not check references
options: {ignoreReferences: true}
objects:
  bgp a: {ipAddressPools: [p], peers: [r], communities: [gold, "1:2"]}
  bgp b: {communities: ["1:2:3"]}
findings: |
  error bgp b spec.communities[0] "1:2:3" is not a community (a:b or large:a:b:c)
config: |
  bgp a communities=1:2 peers=r
---
name: every field of a BGPAdvertisement
objects:
  node n2: {zone: b}
  node n1: {zone: a}
  peer r: {myASN: 1, peerASN: 2, peerAddress: 10.9.9.1}
  peer s: {myASN: 0, peerASN: 2, peerAddress: 10.9.9.2}
  community c: {communities: [{name: gold, value: "1:2"}, {name: gold2, value: "large:1:2:3"}]}
  bgp b 1: {serviceSelectors: [{matchLabels: {app: web}}], linkBandwidth: ReadyPods}
  bgp a 2:
    aggregationLength: 1
    aggregationLengthV6: 0
    localPref: 2147483647
    asPathPrepend: 3
    communities: [gold2, "2:1", gold, "1:2"]
    nodeSelectors: [{matchLabels: {zone: b}}]
    peers: [s, r]
findings: |
  error peer s spec.myASN must not be 0
config: |
  bgp a length=1 lengthV6=0 localPref=2147483647 prepend=3 communities=1:2,2:1,large:1:2:3 nodes=n2 peers=r,s
  bgp b bandwidth nodes=n1,n2 services={app=web}
---
name: invalid BGPAdvertisements
objects:
  bgp a: {ipAddressPools: [p, p]}
  bgp b: {communities: ["1:1", "1:1"]}
  bgp c: {peers: [r, r]}
  bgp d: {ipAddressPoolSelectors: [{}, {}]}
  bgp e: {nodeSelectors: [{}, {}]}
  bgp f: {serviceSelectors: [{}, {}]}
  bgp g: {serviceSelectors: [{}], aggregationLength: 31}
  bgp h: {serviceSelectors: [{}], aggregationLengthV6: 127}
  bgp i: {aggregationLength: 33}
  bgp j: {aggregationLengthV6: 129}
  bgp k: {aggregationLengthV6: -1}
  bgp l: {}
findings: |
  error bgp a spec.ipAddressPools "p" is listed twice
  error bgp b spec.communities "1:1" is listed twice
  error bgp c spec.peers "r" is listed twice
  error bgp d spec.ipAddressPoolSelectors the same selector is listed twice
  error bgp e spec.nodeSelectors the same selector is listed twice
  error bgp f spec.serviceSelectors the same selector is listed twice
  error bgp g spec.serviceSelectors cannot be used with an aggregationLength other than 32 or an aggregationLengthV6 other than 128
  error bgp h spec.serviceSelectors cannot be used with an aggregationLength other than 32 or an aggregationLengthV6 other than 128
  error bgp i spec.aggregationLength 33 is greater than 32
  error bgp j spec.aggregationLengthV6 129 is greater than 128
  strict bgp k spec.aggregationLengthV6 -1 is less than 1
config: |
  bgp l
---
name: an aggregate must fit the narrowest entry of each selected pool
objects:
  pool p: {addresses: [10.0.0.0/24]}
  pool q: {addresses: [10.1.0.0/16, 10.2.0.0/25, 10.3.0.0/25, 10.4.0.0/20]}
  pool r: {addresses: ["2001:db8::/64", "2001:db9::/48"]}
  bgp a: {aggregationLength: 25, aggregationLengthV6: 64}
  bgp b: {aggregationLength: 24}
  bgp c: {aggregationLengthV6: 63}
  bgp d: {aggregationLength: 24, aggregationLengthV6: 1, ipAddressPools: [p]}
  bgp e: {aggregationLength: 1, ipAddressPools: [r]}
  bgp f: {aggregationLength: 23, peers: [missing]}
findings: |
  error bgp b spec.aggregationLength 24 is wider than "10.3.0.0/25" of IPAddressPool q
  error bgp c spec.aggregationLengthV6 63 is wider than "2001:db8::/64" of IPAddressPool r
  error bgp f spec.aggregationLength 23 is wider than "10.0.0.0/24" of IPAddressPool p
config: |
  advertised p bgp=a,d
  advertised q bgp=a
  advertised r bgp=a,e
---
name: one invalid alias rejects its whole Community
objects:
  community z 1: {communities: [{name: gold, value: "1:1"}]}
  community a 2: {communities: [{name: tin, value: "1:2"}, {name: gold, value: "1:3"}, {name: x, value: x}]}
  community b 3: {communities: [{name: iron, value: "1:4"}, {name: iron, value: "1:4"}]}
  community c 4: {communities: [{name: lead, value: "1"}]}
  bgp a: {communities: [gold]}
  bgp b: {communities: [gold, tin]}
  bgp c: {communities: ["1:x"]}
  bgp d: {communities: ["1:2:3"]}
  bgp e: {communities: ["large:1:2:x"]}
  bgp f: {communities: [gol]}
findings: |
  error community a spec.communities[1] the name "gold" is already defined
  error community b spec.communities[1] the name "iron" is already defined
  error community c spec.communities[0] "1" is not a community (a:b or large:a:b:c)
  transient bgp b spec.communities[1] "tin" is neither a community nor an alias defined in a Community resource
  error bgp c spec.communities[0] "1:x" is not a community (a:b or large:a:b:c)
  transient bgp d spec.communities[0] "1:2:3" is neither a community nor an alias defined in a Community resource
  error bgp e spec.communities[0] "large:1:2:x" is not a community (a:b or large:a:b:c)
  transient bgp f spec.communities[0] "gol" is neither a community nor an alias defined in a Community resource
config: |
  bgp a communities=1:1
---
name: a localPref conflict in one pool removes the newer advertisement from all pools
objects:
  pool p: {addresses: [10.0.0.0/24]}
  pool q: {addresses: [10.0.1.0/24]}
  bgp z 1: {localPref: 1, ipAddressPools: [q]}
  bgp a 2: {localPref: 2}
findings: |
  error bgp a spec.localPref 2 conflicts with 1 in BGPAdvertisement z for the same routes of IPAddressPool q
config: |
  advertised p
  advertised q bgp=z
  bgp z localPref=1
---
name: a speaker ignores the objects of other nodes, unless their selectors are invalid
options: {node: n1}
objects:
  node n1: {zone: a}
  node n10: {zone: b}
  bgp all: {}
  bgp bad: {nodeSelectors: &bad [{matchExpressions: [{key: a, operator: In}]}]}
  bgp mine: {nodeSelectors: &mine [{matchLabels: {zone: c}}, {matchLabels: {zone: a}}]}
  bgp other: {nodeSelectors: &other [{matchLabels: {zone: b}}]}
  peer all: &peer {myASN: 1, peerASN: 2, peerAddress: 10.9.9.1}
  peer bad: {<<: *peer, nodeSelectors: *bad}
  peer mine: {<<: *peer, nodeSelectors: *mine}
  peer other: {<<: *peer, nodeSelectors: *other}
findings: |
  error peer bad spec.nodeSelectors[0] key "a": operator In needs values
  error bgp bad spec.nodeSelectors[0] key "a": operator In needs values
config: |
  bgp all nodes=n1,n10
  bgp mine nodes=n1
  peer all address=10.9.9.1
  peer mine address=10.9.9.1 nodes={zone=c},{zone=a}
---
name: objects without selectors apply to a node that is not known yet
options: {node: n1}
objects:
  bgp all: {}
  bgp some: {nodeSelectors: [{}]}
  peer all: &peer {myASN: 1, peerASN: 2, peerAddress: 10.9.9.1}
  peer some: {<<: *peer, nodeSelectors: [{}]}
config: |
  bgp all
  peer all address=10.9.9.1
---
name: prepending has no effect if all peers are internal
objects:
  peer e: {myASN: 1, peerASN: 2, peerAddress: 10.9.9.1}
  peer i: {myASN: 1, peerASN: 1, peerAddress: 10.9.9.2}
  bgp a: {asPathPrepend: 1}
  bgp b: {asPathPrepend: 1, peers: [i]}
  bgp c: {asPathPrepend: 1, peers: [i, e]}
  bgp d: {asPathPrepend: 1, peers: [i, x]}
  bgp e: {peers: [i]}
findings: |
  warning bgp b spec.asPathPrepend has no effect on iBGP peers, which are the only peers of this advertisement; use spec.localPref instead
  warning bgp d spec.peers BGPPeer x not found
---
name: prepending with one internal peer
objects:
  peer i: {myASN: 1, dynamicASN: internal, peerAddress: 10.9.9.2}
  bgp a: {asPathPrepend: 1}
findings: |
  warning bgp a spec.asPathPrepend has no effect on iBGP peers, which are the only peers of this advertisement; use spec.localPref instead
---
name: prepending without peers
objects:
  bgp a: {asPathPrepend: 1}
---
name: attributes that frr-k8s lacks
options: {backend: frr-k8s-external}
objects:
  bgp a: {asPathPrepend: 1}
  bgp b: {linkBandwidth: ReadyPods}
findings: |
  warning bgp b spec.linkBandwidth is ignored: the frr-k8s backends do not support it
