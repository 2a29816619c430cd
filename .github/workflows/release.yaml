# A tag such as v0.1.0 becomes a signed release. Its image and chart are pushed to this repository's registry, and its
# documentation to the branch gh-pages.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  test:
    uses: ./.github/workflows/test.yaml
    with:
      run: full
  release:
    needs: test
    permissions:
      contents: write
      packages: write
      id-token: write # for keyless signing
    runs-on: ubuntu-latest
    container: debian:12
    env:
      GH_TOKEN: ${{ github.token }}
      SOURCE: ${{ github.server_url }}/${{ github.repository }}
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates curl gh git skopeo
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
      - name: Build
        run: |
          git config --global --add safe.directory "$PWD"
          version=${GITHUB_REF_NAME#v}
          image=ghcr.io/${GITHUB_REPOSITORY,,}
          echo "VERSION=$version" >>"$GITHUB_ENV"
          echo "IMAGE=$image" >>"$GITHUB_ENV"
          hack/deps release
          hack/release "$version" --image "$image" --source "$SOURCE" --out /tmp/release
          hack/site --source "$SOURCE" /tmp/site
        shell: bash
      - name: Push the image
        run: |
          # cosign reads the same file.
          export REGISTRY_AUTH_FILE=$HOME/.docker/config.json
          skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          skopeo copy --all --preserve-digests "oci-archive:/tmp/release/metallb-c-image-$VERSION.tar:$IMAGE:$VERSION" \
            "docker://$IMAGE:$VERSION"
        shell: bash
      - name: Push the chart
        run: |
          helm=$(hack/kube-assets helm)/helm
          "$helm" registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          "$helm" push "/tmp/release/metallb-c-$VERSION.tgz" "oci://$IMAGE/charts"
        shell: bash
      - name: Sign the image and the files
        run: hack/sign /tmp/release
      - name: Publish the files
        run: >-
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --prerelease=${{ contains(github.ref_name, '-') }}
          --notes-file /tmp/release/NOTES.md /tmp/release/*
        shell: bash
      - name: Publish the documentation
        if: ${{ !contains(github.ref_name, '-') }} # not for release candidates
        working-directory: /tmp/site
        run: |
          touch .nojekyll
          git init --initial-branch gh-pages
          git add --all
          git -c user.name="$GITHUB_ACTOR" -c user.email="$GITHUB_ACTOR@users.noreply.github.com" commit -m "Documentation of $VERSION"
          git -c credential.helper='!gh auth git-credential' push --force "$SOURCE" gh-pages
        shell: bash
