# Tests pull requests and the main branch. release.yaml calls this workflow before it publishes.
name: test
on:
  pull_request:
  push:
    branches: [main]
  workflow_call:
permissions:
  contents: read
jobs:
  debian:
    name: Demo and unit tests on Debian ${{ matrix.release }}
    runs-on: ubuntu-latest
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        release: [12, 13]
    container:
      image: debian:${{ matrix.release }}
      # The demo creates network and mount namespaces.
      options: --privileged --init
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
      - run: hack/demo --check
      - run: hack/test unit
      - run: hack/prove
        if: matrix.release == 13
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: debian:12
      # The kubeadm cluster needs cgroups, kernel modules and a file system other than overlayfs.
      options: --privileged --init --cgroupns=host --volume /tmp --volume /lib/modules:/lib/modules:ro
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory "$PWD"
      - run: hack/test
      - run: hack/lint workflows
  dockerfile:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
      - run: docker build -f hack/Dockerfile -t metallb-c:latest .
      - run: docker run --rm metallb-c:latest --version
