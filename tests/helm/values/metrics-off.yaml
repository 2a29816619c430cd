# Expected: renders; --port=0.
prometheus: {metricsPort: 0}
