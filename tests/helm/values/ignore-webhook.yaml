# Expected: all webhooks are registered with Ignore.
crds: {validationFailurePolicy: Ignore}
