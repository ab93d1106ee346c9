# Runs scripts/test as root, with the programs that the slow tests need.
name: System tests
on:
  workflow_call:
    inputs:
      flags:
        type: string
        required: true
      from:
        description: The first seed, or "random". By default, the tests have their usual seeds
        type: string
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    # The tests install Debian's packages, and need root for network namespaces, loop devices and Docker.
    container:
      image: node:26-bookworm
      options: --privileged --init --volume /var/lib/docker
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
          # Earlier releases are built from the history.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # Tests with short timeouts keep their files there if it has 8 GiB and allows programs. Docker's has 64 MB and noexec.
      - name: Enlarge /dev/shm
        run: mount -o remount,exec,size=10g /dev/shm
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Choose the seeds
        if: inputs.from
        run: |
          if [ "$FROM" = random ]; then FROM=$(shuf -i 1000000-100000000 -n 1); fi
          echo "FUZZ_FROM=$FROM" | tee -a "$GITHUB_ENV"
        env:
          FROM: ${{ inputs.from }}
      - run: scripts/test ${{ inputs.flags }} --system --keep-going
