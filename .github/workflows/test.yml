name: Test
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
concurrency:
  # With the caller's name, so that a push does not cancel the pending tests of a release.
  group: test-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: scripts/test
      - name: Lint, and run the other tests of APIs and commands, except for a release
        if: github.workflow == 'Test'
        run: scripts/test --only lint,more-api,more-cli,system
