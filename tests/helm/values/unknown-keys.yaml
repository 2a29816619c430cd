# Expected: renders; the notes name both keys as unused.
lanRange: 192.0.2.16/28
controller: {replicaCount: 1}
