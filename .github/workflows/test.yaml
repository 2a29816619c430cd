# Tests pull requests, the main branch and releases. full.yaml calls this workflow for each part of the full run.
name: test
on:
  pull_request:
  push:
    branches: [main]
  workflow_call:
    inputs:
      part:
        description: One part of hack/test, instead of what pull requests run
        type: string
        default: ""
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
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.part && 150 || 60 }}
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
      - run: hack/demo --check && .ci/run && hack/lint workflows
        if: ${{ !inputs.part }}
      - run: hack/test ${{ inputs.part }}
        if: ${{ inputs.part }}
      - name: Upload the results, and the logs of failed tests
        if: ${{ always() }}
        uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: test-${{ inputs.kubernetes || 'default' }}-${{ inputs.part || 'gate' }}-${{ github.run_attempt }}
          path: build/test
  dockerfile:
    if: ${{ !inputs.part }}
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
      - run: docker build -f hack/Dockerfile -t metallb-c:latest .
      - run: docker run --rm metallb-c:latest --version
      - run: docker build -f hack/Dockerfile --target plugin --output . . && ./kubectl-metallb --version
  kind:
    if: ${{ !inputs.part }}
    runs-on: ubuntu-24.04 # has Docker, kind and Helm
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
      - name: Follow "Try it with kind"
        run: |
          sed -n 's/^    //p' docs/how-to/kind.md >"$RUNNER_TEMP/kind.sh"
          grep -q '^kind create' "$RUNNER_TEMP/kind.sh"
          bash -ex "$RUNNER_TEMP/kind.sh"
