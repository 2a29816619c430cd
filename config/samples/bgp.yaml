# Advertises a pool to one BGP peer. BFD detects failures in 300 ms.
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata:
  name: routed
  namespace: metallb-system
spec:
  addresses:
    - 203.0.113.0/24
  avoidBuggyIPs: true
---
apiVersion: metallb.io/v1beta1
kind: BFDProfile
metadata:
  name: fast
  namespace: metallb-system
spec:
  receiveInterval: 100
  transmitInterval: 100
  detectMultiplier: 3
---
apiVersion: v1
kind: Secret
metadata:
  name: tor-password
  namespace: metallb-system
type: kubernetes.io/basic-auth
stringData:
  username: unused
  password: change-me
---
apiVersion: metallb.io/v1beta2
kind: BGPPeer
metadata:
  name: tor
  namespace: metallb-system
spec:
  myASN: 64512
  peerASN: 64513
  peerAddress: 192.0.2.1
  bfdProfile: fast
  enableGracefulRestart: true
  passwordSecret:
    name: tor-password
---
apiVersion: metallb.io/v1beta1
kind: Community
metadata:
  name: names
  namespace: metallb-system
spec:
  communities:
    - name: no-export
      value: "65535:65281"
---
apiVersion: metallb.io/v1beta1
kind: BGPAdvertisement
metadata:
  name: routed
  namespace: metallb-system
spec:
  ipAddressPools:
    - routed
  peers:
    - tor
  communities:
    - no-export
