# Expected: renders with a note, or the error names the values to use instead.
speaker: {metrics: {enabled: true}}
