# Runs every test on the main branch each night.
name: full
on:
  schedule:
    - cron: "43 1 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  test:
    uses: ./.github/workflows/test.yaml
    with:
      run: full
