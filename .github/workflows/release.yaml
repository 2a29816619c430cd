# A tag such as v0.1.0 becomes a signed release. Its image and chart are pushed to this repository's registry, and its
# documentation to the branch gh-pages.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  test:
    uses: ./.github/workflows/test.yaml
  release:
    needs: test
    permissions:
      contents: write
      packages: write
      id-token: write # for keyless signing
    runs-on: ubuntu-24.04
    container: debian:13
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates curl gh git python3 skopeo
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - run: hack/publish build
      - run: hack/publish image
      - run: hack/publish chart
      - run: hack/publish sign
      - run: hack/publish files
      - run: hack/publish site
