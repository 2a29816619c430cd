# Expected: speakers run; the heartbeats take another port.
speaker: {memberlist: {mlBindPort: 7947}}
