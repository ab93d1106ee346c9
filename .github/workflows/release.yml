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
  linux:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        include:
          - { target: linux-x64, runner: ubuntu-24.04 }
          - { target: linux-arm64, runner: ubuntu-24.04-arm }
          - { target: linux-x64-musl, runner: ubuntu-24.04 }
          - { target: linux-arm64-musl, runner: ubuntu-24.04-arm }
          - { target: linux-x64-aot, runner: ubuntu-24.04 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: dist
      - name: Start the executable
        env:
          FILE: release/konsul-${{ needs.build.outputs.version }}-${{ matrix.target }}
        run: |
          case $FILE in
            *-musl) docker run --rm --volume "$PWD:/src:ro" --workdir /src alpine:3 sh -c "apk add libstdc++ curl && scripts/test-executable $FILE" ;;
            *-aot) tar -C release -xf "$FILE.tar.gz" && scripts/test-executable "$FILE/konsul" ;;
            *) scripts/test-executable "$FILE" ;;
          esac
  # macOS and Windows have a job each, because "publish" needs their results, and a matrix has only one.
  # The timeout of a step makes a hang a failure. That of a job would cancel it.
  macos:
    needs: build
    runs-on: macos-15
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: dist
      - name: Start the executable
        timeout-minutes: 5
        env:
          FILE: release/konsul-${{ needs.build.outputs.version }}-darwin-arm64
        run: codesign --verify "$FILE" && scripts/test-executable "$FILE"
  windows:
    needs: build
    runs-on: windows-2025
    timeout-minutes: 15
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: dist
      - name: Start the executable
        timeout-minutes: 5
        shell: bash
        env:
          FILE: release/konsul-${{ needs.build.outputs.version }}-windows-x64.exe
        run: '"$FILE" version'
  # A separate job, so that no dependency runs with permission to write to the repository.
  publish:
    needs: [test, linux, macos, windows]
    # A failure on macOS or Windows fails the run, but does not prevent the draft.
    if: ${{ !cancelled() && github.event_name == 'push' && needs.test.result == 'success' && needs.linux.result == 'success' }}
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: dist
      - name: Leave out the platforms whose executable did not start
        working-directory: release
        env:
          MACOS: ${{ needs.macos.result }}
          WINDOWS: ${{ needs.windows.result }}
        run: |
          leave_out() { # target, name
            rm konsul-*-"$1"*
            sed -i "/-$1/d" SHA256SUMS
            printf '\nThis release has no files for %s.\n' "$2" >> ../notes.md
          }
          [ "$MACOS" = success ] || leave_out darwin-arm64 macOS
          [ "$WINDOWS" = success ] || leave_out windows-x64 Windows
      - run: sha256sum --check SHA256SUMS
        working-directory: release
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "Konsul ${GITHUB_REF_NAME#v}" --notes-file notes.md release/*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
