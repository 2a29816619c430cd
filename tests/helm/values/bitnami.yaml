# Expected: renders with a note, or the refusal names the values to use instead.
speaker: {metrics: {enabled: true}}
