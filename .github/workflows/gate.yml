# Runs the shards of the gate side by side, and thereby every test. It takes hours of billed time, so it runs on request.
name: Gate
on:
  workflow_dispatch:
permissions:
  contents: read
jobs:
  gate:
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6]
    uses: ./.github/workflows/system-tests.yml
    with:
      flags: --gate ${{ matrix.shard }}/6
