# Runs each part of the full run on the main branch every night, repeats the cluster tests with the newest Kubernetes, and fuzzes.
name: full
on:
  schedule:
    - cron: "43 1 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        part: [lint, unit, client, conformance, smoke, chart, e2e, install, load, sanitizers, kubeadm, nftables, kernel, oldest, packaging, debian, fuzz]
    uses: ./.github/workflows/test.yaml
    with:
      part: ${{ matrix.part }}
  newest-kubernetes:
    strategy:
      fail-fast: false
      matrix:
        part: [smoke, e2e, install, kubeadm, nftables, kernel]
    uses: ./.github/workflows/test.yaml
    with:
      part: ${{ matrix.part }}
      kubernetes: latest
  long-fuzzing:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container: debian:12
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
      # Each night continues from the inputs of the previous one. An input that crashed fails every run until it is fixed.
      - uses: actions/cache/restore@5a3ec84eff668545956fd18022155c47e93e2684 # v4.2.3
        with:
          path: build/fuzz/found
          key: fuzz-corpus-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: fuzz-corpus-
      - run: hack/test fuzz --seconds 300
      - uses: actions/cache/save@5a3ec84eff668545956fd18022155c47e93e2684 # v4.2.3
        if: ${{ !cancelled() }}
        with:
          path: build/fuzz/found
          key: fuzz-corpus-${{ github.run_id }}-${{ github.run_attempt }}
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        if: ${{ failure() }}
        with:
          name: long-fuzzing-${{ github.run_attempt }}
          path: build/test
