# Runs the swarm search and the simulator with seeds that no earlier run has used. A failure prints how to replay it.
name: Search
on:
  schedule:
    - cron: "17 3 * * 0"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  search:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        include:
          - { main: test/raft-search/main.ts, flags: --minutes 60, seeds-per-run: 10000000 }
          - { main: test/sim/main.ts, flags: --seeds 5000 --workers 2, seeds-per-run: 5000 }
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: scripts/setup
      - run: node_modules/.bin/bun ${{ matrix.main }} ${{ matrix.flags }} --from $((GITHUB_RUN_NUMBER * ${{ matrix.seeds-per-run }} + 1))
