# Expected: speakers run; the heartbeats use another port.
speaker: {memberlist: {mlBindPort: 7947}}
