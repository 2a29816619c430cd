# Expected: takes effect, or is named in the notes.
speaker: {livenessProbe: {enabled: false}}
