# Expected: installs with real Helm 3 and 4; no volume metrics-certs.
{}
