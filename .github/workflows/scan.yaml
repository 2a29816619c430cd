# Scans the latest release every day, and fails if Debian has fixed a serious vulnerability in one of its libraries.
# Building a new release picks up the fix.
name: scan
on:
  schedule:
    - cron: "17 5 * * *"
  workflow_dispatch:
permissions:
  contents: read
  packages: read
jobs:
  scan:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    env:
      GH_TOKEN: ${{ github.token }}
      TRIVY_EXIT_CODE: "1"
      TRIVY_IGNORE_UNFIXED: "true"
      TRIVY_SEVERITY: HIGH,CRITICAL
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
      - run: hack/kube-assets trivy >>"$GITHUB_PATH"
      - name: Find the latest release, or else the newest release candidate
        run: |
          tag=$(gh release list --exclude-drafts --json tagName,isLatest --jq '(map(select(.isLatest)) + .)[0].tagName // ""')
          echo "TAG=$tag" >>"$GITHUB_ENV"
      - name: Scan the image
        if: ${{ env.TAG }} # empty until the first release
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          trivy image --scanners vuln "ghcr.io/${GITHUB_REPOSITORY,,}:${TAG#v}"
      - name: Scan the SBOM, which also covers the static plugin
        if: ${{ !cancelled() && env.TAG }}
        run: |
          gh release download "$TAG" --pattern '*.spdx.json' --output sbom.json
          trivy sbom sbom.json
