# Interfaces on which layer 2 never announces: those of container runtimes and of the node itself.
apiVersion: v1
kind: ConfigMap
metadata:
  name: metallb-excludel2
  labels:
    app: metallb
data:
  excludel2.yaml: |
    announcedInterfacesToExclude: ["^docker.*", "^cbr.*", "^dummy.*", "^virbr.*", "^lxcbr.*", "^veth.*", "^lo$", "^cali.*", "^tunl.*", "^flannel.*", "^kube-ipvs.*", "^cni.*", "^nodelocaldns.*", "^lxc.*"]
