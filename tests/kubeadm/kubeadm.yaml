# The configuration for `kubeadm init`. cluster.py substitutes the variables.
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: $version
networking: {podSubnet: "10.244.0.0/16$pods6", serviceSubnet: "10.96.0.0/12$services6"}
etcd: {external: {endpoints: ["http://127.0.0.1:2379"]}}
controllerManager:
  extraArgs:
    - {name: leader-elect, value: "false"}
    - {name: allocate-node-cidrs, value: "false"} # init.sh assigns them
scheduler:
  extraArgs:
    - {name: leader-elect, value: "false"}
dns: {disabled: true}
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
featureGates: {KubeletEnsureSecretPulledImages: true} # the default from 1.35 on
cgroupDriver: cgroupfs
failCgroupV1: false
failSwapOn: false
protectKernelDefaults: true # never write a global sysctl
oomScoreAdj: $oom_score_adj
resolvConf: ""
imageGCHighThresholdPercent: 100 # a deleted image could not be pulled again
evictionHard: {nodefs.available: 0%, imagefs.available: 0%}
---
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
mode: $proxy_mode
oomScoreAdj: $oom_score_adj
conntrack: {maxPerCore: 0} # the table size is a global sysctl
