# Interfaces excluded from layer 2 announcements: loopback and virtual interfaces of CNIs and runtimes.
apiVersion: v1
kind: ConfigMap
metadata:
  name: metallb-excludel2
  labels:
    app: metallb
data:
  excludel2.yaml: |
    announcedInterfacesToExclude: ["^docker.*", "^cbr.*", "^dummy.*", "^virbr.*", "^lxcbr.*", "^veth.*", "^lo$", "^cali.*", "^tunl.*", "^flannel.*", "^kube-ipvs.*", "^cni.*", "^nodelocaldns.*", "^lxc.*"]
