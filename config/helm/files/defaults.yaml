image:
  repository: metallb-c
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []
nameOverride: ""
fullnameOverride: ""
loadBalancerClass: ""
rbac:
  create: true
crds:
  enabled: true
  validationFailurePolicy: Fail
tls:
  minVersion: ""
  cipherSuites: ""
  curvePreferences: ""
  controllerMetricsTLSSecret: ""
  speakerMetricsTLSSecret: ""
networkpolicies:
  enabled: true
  defaultDeny: false
frrk8s:
  enabled: null
  external: false
  namespace: ""
  secretPassthrough: false
controller:
  enabled: true
  logLevel: info
  webhookMode: enabled
  replicas: 2
  strategy: {}
  image: {pullPolicy: ""}
  serviceAccount: {create: true, name: "", annotations: {}}
  securityContext: {}
  resources: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""
  runtimeClassName: ""
  podAnnotations: {}
  labels: {}
  extraContainers: []
  livenessProbe:
    {enabled: true, port: 17472, initialDelaySeconds: 10, periodSeconds: 10, timeoutSeconds: 1, successThreshold: 1, failureThreshold: 3}
  readinessProbe:
    {enabled: true, initialDelaySeconds: 0, periodSeconds: 2, timeoutSeconds: 1, successThreshold: 1, failureThreshold: 3}
  tlsMinVersion: ""
  tlsCipherSuites: ""
speaker:
  enabled: true
  logLevel: info
  tolerateMaster: true
  updateStrategy: {}
  image: {pullPolicy: ""}
  serviceAccount: {create: true, name: "", annotations: {}}
  securityContext: {}
  resources: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""
  runtimeClassName: ""
  podAnnotations: {}
  labels: {}
  extraContainers: []
  livenessProbe:
    {enabled: true, port: 17472, initialDelaySeconds: 10, periodSeconds: 10, timeoutSeconds: 1, successThreshold: 1, failureThreshold: 3}
  readinessProbe:
    {enabled: true, initialDelaySeconds: 0, periodSeconds: 2, timeoutSeconds: 1, successThreshold: 1, failureThreshold: 3}
  memberlist:
    enabled: true
    mlBindPort: 7946
    mlBindAddrOverride: ""
    mlSecretKeyPath: /etc/ml_secret_key
  secretName: ""
  wanConfig: false
  excludeInterfaces: {enabled: true}
  ignoreExcludeLB: false
  dataPlane:
    enabled: false
    keepConnections: false
  gratuitousARPInterval: 0
  settings: {}
  frr: {enabled: null}
prometheus:
  metricsPort: 9120
  scrapeAnnotations: false
  rbacPrometheus: true
  serviceAccount: ""
  namespace: ""
  podMonitor:
    enabled: false
    jobLabel: app.kubernetes.io/name
    interval: null
    relabelings: []
    metricRelabelings: []
    additionalLabels: {}
    annotations: {}
    tlsConfig: {}
  serviceMonitor:
    enabled: false
    jobLabel: app.kubernetes.io/name
    interval: null
    relabelings: []
    metricRelabelings: []
    controller: {additionalLabels: {}, annotations: {}, tlsConfig: {}}
    speaker: {additionalLabels: {}, annotations: {}, tlsConfig: {}}
  prometheusRule:
    enabled: false
    additionalLabels: {}
    annotations: {}
    extraAlerts: []
    staleConfig: {enabled: true, labels: {}}
    configNotLoaded: {enabled: true, labels: {}}
    addressPoolExhausted: {enabled: true, labels: {}, excludePools: ""}
    addressPoolUsage:
      enabled: true
      excludePools: ""
      thresholds:
        - {percent: 75, labels: {severity: warning}}
        - {percent: 85, labels: {severity: warning}}
        - {percent: 95, labels: {severity: critical}}
    bgpSessionDown: {enabled: true, labels: {}}
  controllerMetricsTLSSecret: ""
  speakerMetricsTLSSecret: ""
