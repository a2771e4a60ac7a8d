# Publishes a release for a tag such as v1.2.3: the packages, npm's tarball, the images, their checksums and an
# attestation of them all. See "Publish a release" in docs/contributing.md.
name: release

on:
  push:
    tags: ['v*']

permissions:
  contents: write
  # The attestation needs these two: to get a short-lived certificate, and to store the result with the repository.
  id-token: write
  attestations: write

jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    defaults:
      run:
        # Named, it has `pipefail`.
        shell: bash
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      # Without a cache, so that nothing of another run gets into a release.
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          package-manager-cache: false
      - name: Check the tag
        run: |
          version=$(node -p "require('./package.json').version")
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "::error::The tag is $GITHUB_REF_NAME, but package.json has the version $version. Correct one of them."
            exit 1
          fi
          if ! grep -qF "## $version (" docs/changelog.md; then
            echo "::error::docs/changelog.md has no entry for $version. Add one, and tag that commit."
            exit 1
          fi
      - run: npm test
      - name: Install rpmbuild
        run: |
          sudo apt-get update
          sudo apt-get install -y rpm
      - run: npm run package
      # A release has no folders, so both architectures share one list of checksums.
      # `npm run package` only warns of a format that it cannot build, but `cp` then fails.
      - name: Collect the packages
        run: |
          mkdir "$RUNNER_TEMP/release"
          cp dist/{,arm64/}*.{deb,rpm} dist/changelog.md "$RUNNER_TEMP/release"
          sort -u -k 2 dist/{,arm64/}SHA256SUMS > "$RUNNER_TEMP/release/SHA256SUMS"
      - name: Pack the tarball
        run: |
          npm pack --pack-destination "$RUNNER_TEMP/release"
          cd "$RUNNER_TEMP/release"
          sha256sum "holdfast-${GITHUB_REF_NAME#v}.tgz" >> SHA256SUMS
      - name: Build the images
        run: |
          version=${GITHUB_REF_NAME#v}
          docker build -t "holdfast:$version" -f docker/Dockerfile .
          docker build -t "holdfast-witness:$version" --target witness -f docker/Dockerfile .
          cd "$RUNNER_TEMP/release"
          for image in holdfast holdfast-witness; do
            archive=$image-image-$version-amd64.tar.gz
            docker save "$image:$version" | gzip > "$archive"
            sha256sum "$archive" >> SHA256SUMS
          done
      - name: Check the files
        run: |
          cd "$RUNNER_TEMP/release"
          sha256sum --check --strict SHA256SUMS
      # One attestation covers all files, SHA256SUMS too. If it fails, nothing is published.
      - name: Attest
        id: attest
        uses: actions/attest@v4
        with:
          subject-path: ${{ runner.temp }}/release/*
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
          ATTESTATION: ${{ steps.attest.outputs.bundle-path }}
        run: |
          cd "$RUNNER_TEMP/release"
          # With this copy, `gh attestation verify` needs no login.
          cp "$ATTESTATION" attestation.sigstore.json
          manual=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/docs
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag \
            --title "Holdfast ${GITHUB_REF_NAME#v}" \
            --notes "Read [the changelog]($manual/changelog.md), and [how to check a download]($manual/install/packages.md#check-a-download)." \
            ./*
