# Builds all executables, archives and packages of a tag, with SHA256SUMS, and attaches them to a draft release.
name: Release
on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+*"]
permissions:
  contents: read
jobs:
  test:
    uses: ./.github/workflows/nightly.yml
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Check that the tag matches package.json
        run: |
          version=$(jq -r .version package.json)
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "The tag is $GITHUB_REF_NAME, but package.json has version $version" >&2
            exit 1
          fi
      - run: scripts/release
      - name: Take the release notes from the changelog
        run: |
          awk -v version="${GITHUB_REF_NAME#v}" '/^## / { wanted = $2 == version; next } wanted' CHANGELOG.md > dist/notes.md
          test -s dist/notes.md
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: |
            dist/release
            dist/notes.md
          if-no-files-found: error
  start:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        include:
          - { target: linux-x64, runner: ubuntu-24.04 }
          - { target: linux-arm64, runner: ubuntu-24.04-arm }
          - { target: linux-x64-musl, runner: ubuntu-24.04 }
          - { target: linux-arm64-musl, runner: ubuntu-24.04-arm }
          - { target: darwin-arm64, runner: macos-15 }
          - { target: windows-x64, runner: windows-2025 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
        if: runner.os != 'Windows'
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: dist
      - name: Start the executable on its platform
        shell: bash
        env:
          TARGET: ${{ matrix.target }}
        run: |
          file=release/konsul-${GITHUB_REF_NAME#v}-$TARGET
          case $TARGET in
            windows-*) "$file.exe" version ;;
            *-musl) docker run --rm --volume "$PWD:/src:ro" --workdir /src alpine:3 sh -c "apk add libstdc++ curl && scripts/test-executable $file" ;;
            darwin-*) codesign --verify "$file"; scripts/test-executable "$file" ;;
            *) scripts/test-executable "$file" ;;
          esac
  # A separate job, so that no dependency runs with permission to write to the repository.
  publish:
    needs: [test, build, start]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: dist
      - run: sha256sum --check SHA256SUMS
        working-directory: release
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "Konsul ${GITHUB_REF_NAME#v}" --notes-file notes.md release/*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
