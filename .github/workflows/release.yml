# Builds all executables, archives and packages of a tag, with SHA256SUMS, and attaches them to a draft release.
# A manual run is a trial, of any branch or tag: it keeps the files as the artifact "dist" for two days, and publishes nothing.
name: Release
on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+*"]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  # The tests of every commit, with fixed seeds, so that a repeated run tests the same.
  test:
    uses: ./.github/workflows/test.yml
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    outputs:
      version: ${{ steps.version.outputs.version }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Read the version, which a tag must match
        id: version
        run: |
          version=$(jq -r .version package.json)
          if [ "$GITHUB_REF_TYPE" = tag ] && [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "The tag is $GITHUB_REF_NAME, but package.json has version $version" >&2
            exit 1
          fi
          echo "version=$version" >> "$GITHUB_OUTPUT"
      - run: scripts/release
      - name: Take the release notes from the changelog
        env:
          VERSION: ${{ steps.version.outputs.version }}
        run: |
          awk -v version="$VERSION" '/^## / { wanted = $2 == version; next } wanted' CHANGELOG.md > dist/notes.md
          test -s dist/notes.md
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: |
            dist/release
            dist/notes.md
          if-no-files-found: error
          retention-days: 2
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
          VERSION: ${{ needs.build.outputs.version }}
        run: |
          file=release/konsul-$VERSION-$TARGET
          case $TARGET in
            windows-*) "$file.exe" version ;;
            *-musl) docker run --rm --volume "$PWD:/src:ro" --workdir /src alpine:3 sh -c "apk add libstdc++ curl && scripts/test-executable $file" ;;
            darwin-*) codesign --verify "$file"; scripts/test-executable "$file" ;;
            *) scripts/test-executable "$file" ;;
          esac
  # A separate job, so that no dependency runs with permission to write to the repository.
  publish:
    if: github.event_name == 'push'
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
