# Tests pull requests and the main branch. full.yaml and release.yaml call this workflow for the full run.
name: test
on:
  pull_request:
  push:
    branches: [main]
  workflow_call:
    inputs:
      run:
        description: The argument of hack/test
        type: string
        required: true
      kubernetes:
        description: The Kubernetes version, such as 1.35.0 or latest, if not the default of hack/kube-assets
        type: string
        default: ""
permissions:
  contents: read
env:
  CI: "true" # A test that cannot run fails.
  METALLB_KUBERNETES: ${{ inputs.kubernetes }}
jobs:
  debian:
    name: Demo and unit tests on Debian ${{ matrix.release }}
    if: ${{ !inputs.kubernetes }}
    runs-on: ubuntu-24.04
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
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.run == 'full' && 300 || 60 }}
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
      - run: hack/test ${{ inputs.run }}
      - run: hack/test extended
        if: ${{ !inputs.run }}
      - run: hack/lint workflows
  dockerfile:
    if: ${{ !inputs.kubernetes }}
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
      - run: docker build -f hack/Dockerfile -t metallb-c:latest .
      - run: docker run --rm metallb-c:latest --version
      - run: docker build -f hack/Dockerfile --target plugin --output . . && ./kubectl-metallb --version
  kind:
    if: ${{ !inputs.kubernetes }}
    runs-on: ubuntu-24.04 # has Docker, kind and Helm
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
      - name: Follow "Try it with kind"
        run: |
          sed -n '/^## Try it with kind/,/^## Special cases/s/^    //p' docs/getting-started.md >"$RUNNER_TEMP/kind.sh"
          grep -q '^kind create' "$RUNNER_TEMP/kind.sh"
          bash -ex "$RUNNER_TEMP/kind.sh"
