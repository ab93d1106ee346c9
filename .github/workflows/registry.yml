# Pushes the image and the Helm chart of a published release to the registry of the repository's owner.
# It starts after the release is published, so it cannot block one. To start it by hand: gh workflow run registry.yml -f tag=v1.0.0
# Its commands are in this file and not in scripts/, because an earlier tag would lack them.
name: Registry
on:
  release:
    types: [published]
  workflow_dispatch:
    inputs:
      tag:
        description: The tag of a published release, such as v1.0.0
        required: true
permissions:
  contents: read
concurrency: registry-${{ inputs.tag || github.event.release.tag_name }}
defaults:
  run:
    # Naming the shell turns on pipefail.
    shell: bash
env:
  REGISTRY: ghcr.io
  TAG: ${{ inputs.tag || github.event.release.tag_name }}
  GH_REPO: ${{ github.repository }}
jobs:
  # Each architecture builds and starts its image on its own runner, so nothing is emulated.
  # The timeout of a step makes a hang a failure. That of a job would cancel it.
  image:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { architecture: amd64, runner: ubuntu-24.04 }
          - { architecture: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    env:
      ARCHITECTURE: ${{ matrix.architecture }}
    steps:
      - name: Check that the tag is that of a published release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          if [[ ! $TAG =~ ^v[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?$ ]] || [ "$(gh release view "$TAG" --json isDraft --jq .isDraft)" != false ]; then
            echo "Nothing was pushed: the tag must be that of a published release, such as v1.0.0" >&2
            exit 1
          fi
      - uses: actions/checkout@v4
        with:
          ref: refs/tags/${{ env.TAG }}
          persist-credentials: false
      - name: Build the image
        timeout-minutes: 20
        env:
          # Docker's own attestations would appear in the registry as the platform unknown/unknown.
          BUILDX_NO_DEFAULT_ATTESTATIONS: "1"
        run: |
          commit=$(git rev-parse --short HEAD)
          docker build --file deploy/Dockerfile --tag "konsul:$ARCHITECTURE" --build-arg "COMMIT=$commit" \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" .
      - name: Start the image, and save it if it serves a write
        timeout-minutes: 10
        run: |
          docker run --detach --name konsul "konsul:$ARCHITECTURE"
          trap 'docker logs konsul' EXIT
          docker exec konsul konsul cluster wait --ready --timeout 120s
          docker exec konsul konsul kv put greeting hello
          [ "$(docker exec konsul konsul kv get greeting)" = hello ]
          docker save --output "$ARCHITECTURE.tar" "konsul:$ARCHITECTURE"
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.architecture }}
          path: ${{ matrix.architecture }}.tar
          if-no-files-found: error
          retention-days: 2
  # A separate job, so that no dependency runs with permission to write to the registry.
  publish:
    needs: image
    # A failure on arm64 fails the run, but does not prevent the rest. A matrix has only one result, so the artifacts decide.
    if: ${{ !cancelled() }}
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v4
        with:
          ref: refs/tags/${{ env.TAG }}
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          path: images
          merge-multiple: true
      - name: Check that the x64 image has passed, and choose the names
        run: |
          if [ ! -f images/amd64.tar ]; then
            echo "Nothing was pushed: the job for amd64 left no image" >&2
            exit 1
          fi
          # A registry accepts only names in lower case.
          owner=$REGISTRY/${GITHUB_REPOSITORY_OWNER,,}
          # The chart has the image's name and tag, so it would replace the image if it were not below charts/.
          printf '%s\n' "IMAGE=$owner/konsul" "CHARTS=oci://$owner/charts" "VERSION=${TAG#v}" >> "$GITHUB_ENV"
      - name: Package the chart, with the image as its default
        run: |
          sed -i "s|^  repository: \"\"|  repository: $IMAGE|" deploy/helm/konsul/values.yaml
          helm package deploy/helm/konsul
          # This fails before anything is pushed if the sources have another version than the tag.
          helm template "konsul-$VERSION.tgz" | grep -F "image: $IMAGE:$VERSION"
      - name: Push the images, and join them under the version and as latest
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          docker login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          pushed=()
          for architecture in amd64 arm64; do
            [ -f "images/$architecture.tar" ] || continue
            docker load --input "images/$architecture.tar"
            docker tag "konsul:$architecture" "$IMAGE:$VERSION-$architecture"
            docker push "$IMAGE:$VERSION-$architecture"
            pushed+=("$IMAGE:$VERSION-$architecture")
          done

          has_arm64() { # tag
            # Any error but a missing tag ends the step, as that tag may have arm64.
            if ! found=$(docker buildx imagetools inspect "$IMAGE:$1" 2>&1) && [[ $found != *"$IMAGE:$1: not found"* ]]; then
              echo "$found" >&2
              exit 1
            fi
            [[ $found == *linux/arm64* ]]
          }
          join_as() { # tag
            if [ ! -f images/arm64.tar ] && has_arm64 "$1"; then
              echo "::warning::$IMAGE:$1 was not changed, because it would lose arm64. Start the workflow again"
            else
              # Unlike `docker manifest create`, this also accepts an image that Docker has pushed as an index.
              docker buildx imagetools create --tag "$IMAGE:$1" "${pushed[@]}"
            fi
          }
          join_as "$VERSION"
          # A version with a hyphen is a pre-release, even if its release is not marked as one.
          highest=$(gh release list --exclude-drafts --exclude-pre-releases --limit 1000 --json tagName --jq '.[].tagName' |
            sed -n '/^v[0-9.]*$/p' | sort -V | tail -n 1)
          if [ "$TAG" = "$highest" ]; then join_as latest; fi
      # Helm uses Docker's login.
      - name: Push the chart
        run: helm push "konsul-$VERSION.tgz" "$CHARTS"
