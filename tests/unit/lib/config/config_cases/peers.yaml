# BGPPeers and BFDProfiles. tests/unit/lib/config/config_cases_test.c describes the format.
name: every field
objects:
  bfd z 1: {passiveMode: true}
  bfd min 2: {receiveInterval: 10, transmitInterval: 10, echoInterval: 10, detectMultiplier: 2, minimumTtl: 1}
  bfd max 3: {receiveInterval: 60000, transmitInterval: 60000, echoInterval: 60000, detectMultiplier: 255, minimumTtl: 254}
  bfd b 4: {receiveInterval: 11, transmitInterval: 12, echoInterval: 13, detectMultiplier: 14, minimumTtl: 15, echoMode: true}
  bfd b 5: {}
  peer z 1: {myASN: 1, dynamicASN: external, interface: eth0, sourceAddress: 10.9.9.3, disableMP: true}
  peer x 1: {myASN: 1, peerASN: 2, peerAddress: 169.254.0.1, dualStackAddressFamily: true, ttlSecurityHops: 2}
  peer x 2: {myASN: 1, peerASN: 2, peerAddress: 10.9.9.9}
  peer w 1: {myASN: 2, peerASN: 2, peerAddress: "2001:db8::1", sourceAddress: "2001:db8::2", enableGracefulRestart: true}
  peer a 2:
    myASN: 4294967295
    peerASN: 3
    localASN: 4
    peerAddress: 10.9.9.1
    sourceAddress: 10.9.9.2
    routerID: 1.2.3.4
    peerPort: 1179
    holdTime: 9s
    keepaliveTime: 2s
    connectTime: 5s
    nodeSelectors: [{matchLabels: {zone: a}}]
    password: pw
    bfdProfile: b
    vrf: red
    ebgpMultiHop: true
findings: |
  error bfd b metadata.name duplicate BFDProfile b
  warning peer z spec.disableMP is deprecated and has no effect
  error peer x metadata.name duplicate BGPPeer x
config: |
  peer a myASN=4294967295 peerASN=3 localASN=4 address=10.9.9.1 source=10.9.9.2 id=1.2.3.4 port=1179 hold=9s keepalive=2s connect=5s nodes={zone=a} password=<pw> bfd=b vrf=red multihop
  peer w myASN=2 address=2001:db8::1 source=2001:db8::2 gracefulRestart
  peer x address=169.254.0.1 hops=2 dualStack
  peer z peerASN=0 dynamicASN=external interface=eth0 source=10.9.9.3 disableMP
  bfd b receive=11 transmit=12 multiplier=14 echoInterval=13 ttl=15 echo
  bfd max receive=60000 transmit=60000 multiplier=255 echoInterval=60000 ttl=254
  bfd min receive=10 transmit=10 multiplier=2 echoInterval=10 ttl=1
  bfd z passive
---
name: two objects are sorted by name
objects:
  bfd z 1: {}
  bfd a 2: {}
  peer z 1: &peer {myASN: 1, peerASN: 2, interface: x}
  peer a 2: *peer
config: |
  peer a interface=x
  peer z interface=x
  bfd a
  bfd z
---
name: invalid ASNs and addresses
objects:
  peer ok: &peer {myASN: 1, peerASN: 2, peerAddress: 10.9.9.1}
  peer a: {<<: *peer, myASN: 0}
  peer b: {<<: *peer, peerASN: 0}
  peer c: {<<: *peer, peerASN: 1, dynamicASN: internal}
  peer d: {<<: *peer, peerASN: 1, ebgpMultiHop: true}
  peer e: {myASN: 1, peerASN: 2}
  peer f: {<<: *peer, interface: eth0}
  peer g: {<<: *peer, peerAddress: x}
  peer h: {<<: *peer, routerID: x}
  peer i: {<<: *peer, sourceAddress: x}
  peer j: {<<: *peer, peerAddress: "fe80::1"}
  peer k: {<<: *peer, sourceAddress: "2001:db8::1"}
  peer l: {<<: *peer, routerID: "::1"}
  peer m: {<<: *peer, bfdProfile: b}
findings: |
  error peer a spec.myASN must not be 0
  error peer b spec.peerASN peerASN or dynamicASN is required
  error peer c spec.dynamicASN peerASN and dynamicASN are mutually exclusive
  error peer d spec.ebgpMultiHop cannot be used with iBGP (peerASN equals myASN)
  error peer e spec.peerAddress peerAddress or interface is required
  error peer f spec.interface peerAddress and interface are mutually exclusive
  error peer g spec.peerAddress "x" is not an IP address
  error peer h spec.routerID "x" is not an IP address
  error peer i spec.sourceAddress "x" is not an IP address
  strict peer j spec.peerAddress fe80::1 is link-local; use spec.interface instead
  strict peer k spec.sourceAddress 2001:db8::1 is not in the same address family as peerAddress 10.9.9.1
  strict peer l spec.routerID must be an IPv4 address, not ::1
  transient peer m spec.bfdProfile BFDProfile b not found
config: |
  peer ok address=10.9.9.1
---
name: the limits of the timers
objects:
  peer a: &peer {myASN: 1, peerASN: 2, interface: x}
  peer b: {<<: *peer, holdTime: 0s, connectTime: 1s}
  peer c: {<<: *peer, holdTime: 3s, connectTime: 65535s}
  peer d: {<<: *peer, holdTime: 65535s, keepaliveTime: 65535s}
  peer e: {<<: *peer, keepaliveTime: 1s}
  peer f: {<<: *peer, holdTime: 999999999ns, keepaliveTime: 0s}
config: |
  peer a interface=x
  peer b interface=x hold=0s keepalive=0s connect=1s
  peer c interface=x hold=3s keepalive=1s connect=18h12m15s
  peer d interface=x hold=18h12m15s keepalive=18h12m15s
  peer e interface=x hold=3s keepalive=1s
  peer f interface=x hold=999.999999ms keepalive=0s
---
name: timers beyond their limits
objects:
  peer a: &peer {myASN: 1, peerASN: 2, interface: x}
  peer b: {<<: *peer, connectTime: 0s}
  peer c: {<<: *peer, connectTime: 65536s}
  peer d: {<<: *peer, connectTime: 1000000001ns}
  peer e: {<<: *peer, holdTime: 1s}
  peer f: {<<: *peer, holdTime: 2999999999ns}
  peer g: {<<: *peer, holdTime: 65535000000001ns}
  peer h: {<<: *peer, holdTime: 3s, keepaliveTime: 3000000001ns}
  peer i: {<<: *peer, holdTime: -1ns, keepaliveTime: -1ns}
  peer j: {<<: *peer, holdTime: 0s, keepaliveTime: -1ns}
  peer k: {<<: *peer, keepaliveTime: 2000000h}
findings: |
  strict peer b spec.connectTime must be a whole number of seconds from 1s to 65535s
  strict peer c spec.connectTime must be a whole number of seconds from 1s to 65535s
  strict peer d spec.connectTime must be a whole number of seconds from 1s to 65535s
  error peer e spec.holdTime must be 0s or at least 3s
  error peer f spec.holdTime must be 0s or at least 3s
  strict peer g spec.holdTime must be at most 65535s
  error peer h spec.keepaliveTime exceeds the hold time
  strict peer i spec.holdTime must not be negative
  strict peer j spec.keepaliveTime must not be negative
  strict peer k spec.holdTime must be at most 65535s
config: |
  peer a interface=x
---
name: passwords in Secrets
objects:
  secret s-nul: {type: kubernetes.io/basic-auth, data: {password: YQA=}}
  secret s-opaque: {type: Opaque, data: {password: cHc=}}
  secret s-other: {type: kubernetes.io/basic-auth, data: {password2: cHc=}}
  secret s: {type: kubernetes.io/basic-auth, data: {a: eA==, password: cHc=}}
  peer a: &peer {myASN: 1, peerASN: 2, interface: x, passwordSecret: {name: s, namespace: ns}}
  peer b: {<<: *peer, password: pw}
  peer c: {<<: *peer, passwordSecret: {name: s-n}}
  peer d: {<<: *peer, passwordSecret: {name: s-nul}}
  peer e: {<<: *peer, passwordSecret: {name: s-opaque}}
  peer f: {<<: *peer, passwordSecret: {name: s-other}}
findings: |
  error peer b spec.passwordSecret password and passwordSecret are mutually exclusive
  transient peer c spec.passwordSecret Secret s-n not found
  strict peer d spec.passwordSecret the password in Secret s-nul contains a NUL byte
  error peer e spec.passwordSecret Secret s-opaque is of type Opaque, not kubernetes.io/basic-auth
  error peer f spec.passwordSecret Secret s-other has no key "password"
config: |
  peer a interface=x password=<pw> secret=s namespace=ns fromSecret
---
name: frr-k8s resolves the Secret itself
options: {backend: frr-k8s, secretPassthrough: true}
objects:
  peer a: {myASN: 1, peerASN: 2, interface: x, passwordSecret: {name: s}}
config: |
  peer a interface=x secret=s
---
name: admission does not check references
options: {ignoreReferences: true}
objects:
  peer a: {myASN: 1, peerASN: 2, interface: x, passwordSecret: {name: s}, bfdProfile: b}
config: |
  peer a interface=x secret=s bfd=b
---
name: the native backend keeps whitespace in a password
options: {backend: native}
objects:
  peer a: &peer {myASN: 1, peerASN: 2, interface: x, password: "p w"}
  peer b: {<<: *peer, password: " p"}
  peer c: {<<: *peer, password: "p "}
findings: |
  warning peer b spec.password the password starts or ends with a space or newline, which the native backend uses as part of the key
  warning peer c spec.password the password starts or ends with a space or newline, which the native backend uses as part of the key
config: |
  peer a interface=x password=<p w>
  peer b interface=x password=< p>
  peer c interface=x password=<p >
---
name: the frr backend trims a password, unless nothing would remain
options: {backend: frr}
objects:
  peer a: &peer {myASN: 1, peerASN: 2, interface: x, password: "\t p w\r\n"}
  peer b: {<<: *peer, password: "p "}
  peer c: {<<: *peer, password: " "}
config: |
  peer a interface=x password=<p w>
  peer b interface=x password=<p>
  peer c interface=x password=< >
---
name: the built-in BGP keeps a control character in a password
options: {backend: native}
objects:
  peer a: {myASN: 1, peerASN: 2, interface: x, password: "p\tw"}
config: "peer a interface=x password=<p\tw>\n"
---
name: frr-k8s gets no control character, and a password may end with the newline from echo
options: {backend: frr-k8s}
objects:
  secret echo: {type: kubernetes.io/basic-auth, data: {password: cAo=}}
  secret first: {type: kubernetes.io/basic-auth, data: {password: CmV4aXQ=}}
  peer a: &peer {myASN: 1, peerASN: 2, interface: a, password: "p\u00a3\r\n"}
  peer b: {<<: *peer, interface: b, password: "", passwordSecret: {name: echo}}
  peer c: {<<: *peer, password: "p\n exit"}
  peer d: {<<: *peer, password: "p\x7f"}
  peer e: {<<: *peer, password: "\n"}
  peer f: {<<: *peer, password: "", passwordSecret: {name: first}}
  peer g: {<<: *peer, interface: "x\rexit"}
  peer h: {<<: *peer, vrf: "red\u0085"}
  peer i: {<<: *peer, password: "", passwordSecret: {name: echo, namespace: "ns\n"}}
findings: |
  strict peer c spec.password contains a line break or another control character, which the frr-k8s backends do not allow
  strict peer d spec.password contains a line break or another control character, which the frr-k8s backends do not allow
  strict peer e spec.password contains a line break or another control character, which the frr-k8s backends do not allow
  strict peer f spec.passwordSecret the password in Secret first contains a line break or another control character, which the frr-k8s backends do not allow
  strict peer g spec.interface contains a line break or another control character, which the frr-k8s backends do not allow
  strict peer h spec.vrf contains a line break or another control character, which the frr-k8s backends do not allow
  strict peer i spec.passwordSecret.namespace contains a line break or another control character, which the frr-k8s backends do not allow
config: |
  peer a interface=a password=<p£>
  peer b interface=b password=<p> secret=echo fromSecret
---
name: peers for which frr-k8s or FRR would reject the node's whole configuration
options: {backend: frr-k8s}
objects:
  peer a: &peer {myASN: 1, peerASN: 1, interface: a, localASN: 1}
  peer b: {<<: *peer, interface: b, localASN: 3}
  peer c: {<<: *peer, interface: c, password: "two words"}
  peer d: {<<: *peer, interface: d, password: " "}
  peer e: {<<: *peer, interface: "e 1"}
  peer f: {<<: *peer, interface: f, vrf: "red 1"}
findings: |
  strict peer b spec.localASN frr-k8s does not allow it if peerASN equals myASN; remove the field, or use the native or frr backend
  strict peer c spec.password contains a space, which the frr-k8s backends do not allow
  strict peer d spec.password contains a space, which the frr-k8s backends do not allow
  strict peer e spec.interface contains a space, which the frr-k8s backends do not allow
  strict peer f spec.vrf contains a space, which the frr-k8s backends do not allow
---
name: the restrictions of frr-k8s; a rejected peer blocks nothing
options: {backend: frr-k8s}
objects:
  peer a: &peer {myASN: 1, peerASN: 2, peerAddress: 10.9.9.1, password: " p"}
  peer b: *peer
  peer c: {<<: *peer, peerAddress: 10.9.9.2, routerID: 1.1.1.1}
  peer d: {<<: *peer, peerAddress: 10.9.9.2, myASN: 3}
  peer e: {<<: *peer, peerAddress: 10.9.9.10}
  peer f: {<<: *peer, vrf: red, myASN: 3}
  peer g: {myASN: 1, peerASN: 2, interface: eth1}
  peer h: {myASN: 1, peerASN: 2, interface: eth10}
  peer i: {myASN: 1, peerASN: 2, interface: eth1}
  peer j: {myASN: 1, peerASN: 2, interface: eth2, ttlSecurityHops: 1}
findings: |
  strict peer j spec.ttlSecurityHops the frr-k8s backends do not support TTL security; remove the field, or use the native or frr backend
  error peer b spec.peerAddress BGPPeer a has a session with 10.9.9.1 on the same nodes; frr-k8s allows only one session per neighbor
  error peer c spec.routerID differs from that of BGPPeer a, which runs on the same nodes; frr-k8s requires the same value
  error peer d spec.myASN differs from that of BGPPeer a, which runs on the same nodes in the same VRF; frr-k8s requires the same value
  error peer i spec.peerAddress BGPPeer g has a session with eth1 on the same nodes; frr-k8s allows only one session per neighbor
config: |
  peer a address=10.9.9.1 password=< p>
  peer e address=10.9.9.10 password=< p>
  peer f myASN=3 address=10.9.9.1 password=< p> vrf=red
  peer g interface=eth1
  peer h interface=eth10
---
name: frr-k8s gets no neighbor twice, however its address is spelled
options: {backend: frr-k8s}
objects:
  peer a: {myASN: 1, peerASN: 2, peerAddress: "2001:db8::1"}
  peer b: {myASN: 1, peerASN: 2, peerAddress: "2001:DB8:0::1"}
findings: |
  error peer b spec.peerAddress BGPPeer a has a session with 2001:DB8:0::1 on the same nodes; frr-k8s allows only one session per neighbor
---
name: the restrictions of frr-k8s apply per node
options: {backend: frr-k8s}
objects:
  node n1: {zone: a}
  peer a: &peer {myASN: 1, peerASN: 2, interface: x}
  peer b: {<<: *peer, nodeSelectors: [{matchLabels: {zone: b}}]}
  peer c: {<<: *peer, nodeSelectors: [{matchLabels: {zone: a}}]}
findings: |
  error peer c spec.peerAddress BGPPeer a has a session with x on the same nodes; frr-k8s allows only one session per neighbor
---
name: echo mode conflicts only with IPv6 routes that the peer receives
objects:
  bfd echo: {echoMode: true}
  bfd plain: {}
  pool p: {addresses: [10.0.0.0/24]}
  pool q: {addresses: ["2001:db8::/64"]}
  peer r: &peer {myASN: 1, peerASN: 2, interface: x, bfdProfile: echo}
  peer rr: *peer
  peer s: {<<: *peer, bfdProfile: plain}
  peer t: *peer
  bgp a: {ipAddressPools: [p]}
  bgp b: {ipAddressPools: [q], peers: [s]}
  bgp c: {ipAddressPools: [q], peers: [rr]}
  bgp d: {ipAddressPools: [q], peers: [s, t], localPref: 1}
findings: |
  error bgp d spec.localPref 1 conflicts with 0 in BGPAdvertisement b for the same routes of IPAddressPool q
  error peer rr spec.bfdProfile BFDProfile echo has echoMode, which cannot be used with the IPv6 addresses of IPAddressPool q that are advertised to this peer
config: |
  peer r interface=x bfd=echo
  peer s interface=x bfd=plain
  peer t interface=x bfd=echo
---
name: values from the node that no node can have
objects:
  peer a: {myASN: 1, peerASN: 2, peerAddress: 10.9.9.1, peerAddressFrom: {nodeLabel: a}}
  peer b: {myASN: 1, peerASN: 2, peerAddress: 10.9.9.1, myASNFrom: {nodeLabel: a}}
  peer c: {myASN: 1, peerASN: 2, peerAddress: 10.9.9.1, peerASNFrom: {nodeLabel: a}}
  peer d: {myASN: 1, peerASN: 2, peerAddress: 10.9.9.1, sourceAddress: 10.9.9.2, sourceAddressFrom: {nodeLabel: a}}
  peer e: {myASN: 1, dynamicASN: external, peerAddress: 10.9.9.1, peerASNFrom: {nodeLabel: a}}
  peer f: {myASN: 1, peerASN: 2, peerAddress: 10.9.9.1, sourceAddressFrom: {}}
  peer g: {myASN: 1, peerASN: 2, peerAddressFrom: {nodeLabel: a, defaultGateway: IPv4}}
  peer h: {myASNFrom: {nodeLabel: a, nodeAnnotation: a}, peerASN: 2, peerAddress: 10.9.9.1}
  peer i: {myASNFrom: {nodeAnnotation: "a b"}, peerASN: 2, peerAddress: 10.9.9.1}
  peer j: {myASN: 1, peerASN: 2, peerAddressFrom: {defaultGateway: IPv6}, sourceAddress: 10.9.9.2}
  peer k: {peerASN: 2, peerAddress: 10.9.9.1}
findings: |
  strict peer a spec.peerAddressFrom cannot be used with spec.peerAddress
  strict peer b spec.myASNFrom cannot be used with spec.myASN
  strict peer c spec.peerASNFrom cannot be used with spec.peerASN
  strict peer d spec.sourceAddressFrom cannot be used with spec.sourceAddress
  strict peer e spec.peerASNFrom cannot be used with spec.dynamicASN
  strict peer f spec.sourceAddressFrom must have exactly one of nodeLabel and nodeAnnotation
  strict peer g spec.peerAddressFrom must have exactly one of defaultGateway, nodeLabel and nodeAnnotation
  strict peer h spec.myASNFrom must have exactly one of nodeLabel and nodeAnnotation
  strict peer i spec.myASNFrom label key "a b": the name must be 1 to 63 letters, digits, '-', '_' or '.', with a letter or digit at both ends
  strict peer j spec.sourceAddress 10.9.9.2 is not in the address family of the default gateway
  error peer k spec.myASN must not be 0
---
name: frr-k8s takes no values from the node
options: {backend: frr-k8s}
objects:
  peer a: {myASN: 1, peerASN: 2, peerAddressFrom: {defaultGateway: IPv4}}
findings: |
  strict peer a spec.peerAddressFrom the frr-k8s backends do not support values from the node; set spec.peerAddress, or use the native or frr backend
