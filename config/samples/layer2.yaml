# Announces IPs from the nodes' subnet with ARP and NDP. All nodes are eligible.
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata:
  name: local
  namespace: metallb-system
spec:
  addresses:
    - 192.168.1.240-192.168.1.250
    - fd00:1:2:3::240-fd00:1:2:3::250
---
apiVersion: metallb.io/v1beta1
kind: L2Advertisement
metadata:
  name: local
  namespace: metallb-system
spec:
  ipAddressPools:
    - local
