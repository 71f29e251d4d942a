# A tag `v1.2.3` makes a release: binaries for each system, the npm packages, the wheels, the image, the site. `version` in Cargo.toml
# must be the tag's. A tag such as `v1.2.3-rc.1` makes a prerelease. Every job can be run again.
#
# A run by hand is a rehearsal: it builds and tries everything, keeps the packages as artifacts, and publishes nothing.
#
# The binaries are built with the current stable Rust, for its fixes. ci.yml tests the oldest one.
#
# npm and PyPI trust this workflow, so no token is kept. That trust is set up by hand: for the first two releases,
# follow docs/releasing.md.
name: release
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: read
defaults:
  run:
    shell: bash # with pipefail
jobs:
  tab:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v6
      - name: Compare the tag with the version
        if: github.event_name == 'push'
        run: grep -qxF "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml || { echo "Cargo.toml has another version than the tag"; exit 1; }
      - name: Build the node for browser tabs, which all binaries contain
        run: |
          rustup toolchain install stable --profile minimal --target wasm32-unknown-unknown
          rustup default stable
          built=$(scripts/browser.sh --build-tab)
          cp -r "$built" tab-web
      - uses: actions/upload-artifact@v6
        with:
          name: tab-web
          path: tab-web
          overwrite: true
  notices:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v6
      - run: rustup toolchain install stable --profile minimal && rustup default stable
      - uses: taiki-e/install-action@v2
        with:
          tool: cargo-deny@0.19.0
      - run: scripts/deny.sh && scripts/package.sh notices packages
      - uses: actions/upload-artifact@v6
        with:
          name: notices
          path: packages/LICENSE-THIRD-PARTY
          if-no-files-found: error
          overwrite: true
  binaries:
    needs: [tab, notices]
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: ubuntu-24.04, system: linux-x64 }
          - { runner: ubuntu-24.04-arm, system: linux-arm64 }
          - { runner: macos-15-intel, system: darwin-x64 }
          - { runner: macos-15, system: darwin-arm64 }
          - { runner: windows-2025, system: win32-x64 }
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@v6
      - uses: actions/download-artifact@v7
        with:
          name: tab-web
          path: tab-web
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: rustup toolchain install stable --profile minimal --component llvm-tools && rustup default stable
      - name: Build and try the binaries
        run: scripts/package.sh binaries packages
        env:
          PRALINE_EMBED_TAB: tab-web
          # On Windows, the training cannot stop a node so that it writes its profile.
          PRALINE_PGO: ${{ runner.os == 'Windows' && 'off' || 'required' }}
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.system }}
          path: packages/${{ matrix.system }}
          if-no-files-found: error
          overwrite: true
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - uses: actions/download-artifact@v7
        with:
          name: notices
          path: packages
      - name: Build and try the wheel
        run: |
          scripts/package.sh wheels packages
          python3 -m pip install packages/python/*.whl pytest
          praline --version
          python3 -m pytest --noconftest tests/python/test_smoke.py
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.system }}-wheel
          path: packages/python
          if-no-files-found: error
          overwrite: true
  publish:
    needs: binaries
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      id-token: write
    steps:
      - uses: actions/checkout@v6
      - uses: actions/download-artifact@v7
        with:
          pattern: "*-*64"
          path: packages
      - uses: actions/download-artifact@v7
        with:
          pattern: "*-wheel"
          path: packages/python
          merge-multiple: true
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/download-artifact@v7
        with:
          name: notices
          path: packages
      - run: scripts/package.sh archives packages
      - uses: actions/upload-artifact@v6
        with:
          name: packages
          path: |
            packages/praline-*.tar.gz
            packages/SHA256SUMS
            packages/npm
            packages/python
          overwrite: true
      - name: Publish the archives
        if: github.event_name == 'push'
        # A published release may be immutable, so it stays a draft until it has all files.
        run: |
          tag=$GITHUB_REF_NAME flags=(--draft --generate-notes --verify-tag)
          [[ $tag != *-* ]] || flags+=(--prerelease)
          is_draft=$(gh release list --limit 1000 --json tagName,isDraft --jq ".[] | select(.tagName == \"$tag\") | .isDraft")
          if [[ $is_draft == false ]]; then
              # An earlier attempt has published it. npm gets the same files, also if the binaries were built again.
              gh release download "$tag" --pattern '*.tgz' --dir packages/npm --clobber
          else
              [[ -n $is_draft ]] || gh release create "$tag" "${flags[@]}"
              gh release upload --clobber "$tag" packages/praline-*.tar.gz packages/SHA256SUMS packages/npm/*.tgz packages/python/*.whl
              gh release edit "$tag" --draft=false
          fi
        env:
          GH_TOKEN: ${{ github.token }}
      - name: Publish to npm
        if: github.event_name == 'push'
        run: |
          version=${GITHUB_REF_NAME#v} tag=latest
          [[ $version != *-* ]] || tag=next
          mapfile -t tarballs <packages/npm-tarballs.txt
          for tarball in "${tarballs[@]}"; do
              name=$(basename "$tarball" "-$version.tgz")
              [[ $(npm view "$name@$version" version 2>/dev/null) == "$version" ]] || npm publish --access public --tag "$tag" "$tarball"
          done
  pypi:
    if: github.event_name == 'push'
    needs: binaries
    runs-on: ubuntu-24.04
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          pattern: "*-wheel"
          path: dist
          merge-multiple: true
      - uses: pypa/gh-action-pypi-publish@release/v1
        with:
          skip-existing: true
  image:
    needs: binaries
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v6
      - uses: actions/download-artifact@v7
        with:
          pattern: linux-*64
          path: packages
      - uses: actions/download-artifact@v7
        with:
          name: notices
          path: built/out/licenses
      - name: Pack the binaries that were tried, and try the image
        run: |
          cp LICENSE-* built/out/licenses
          mv packages/linux-x64 built/out/amd64
          mv packages/linux-arm64 built/out/arm64
          chmod +x built/out/*/praline*
          docker buildx create --use
          docker buildx build --file scripts/docker/Dockerfile --build-context build=built --tag praline --load .
          docker run --rm praline --version
          docker run --rm --entrypoint test praline -s /usr/share/doc/praline/LICENSE-THIRD-PARTY
      - name: Push the image for both processors
        # The variable IMAGE is the image's name with its registry; USER and the secret IMAGE_TOKEN may push there.
        if: github.event_name == 'push' && vars.IMAGE != ''
        run: |
          tags=(--tag "$IMAGE:${GITHUB_REF_NAME#v}")
          [[ $GITHUB_REF_NAME == *-* ]] || tags+=(--tag "$IMAGE:latest")
          echo "$TOKEN" | docker login "${IMAGE%%/*}" --username "$NAME" --password-stdin
          docker buildx build --file scripts/docker/Dockerfile --build-context build=built --platform linux/amd64,linux/arm64 "${tags[@]}" --push .
        env:
          IMAGE: ${{ vars.IMAGE }}
          NAME: ${{ vars.USER }}
          TOKEN: ${{ secrets.IMAGE_TOKEN }}
  site:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: rustup toolchain install stable --profile minimal && rustup default stable
      - run: scripts/site.sh site
      - uses: actions/upload-pages-artifact@v5
        with:
          path: site
          name: site-${{ github.run_attempt }}
    outputs:
      artifact: site-${{ github.run_attempt }}
  pages:
    # Pages must have the source "GitHub Actions", and its environment must admit the tags `v*`. A prerelease leaves the site as it is.
    if: github.event_name == 'push' && !contains(github.ref_name, '-')
    needs: [site, publish]
    runs-on: ubuntu-24.04
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - id: deploy
        uses: actions/deploy-pages@v5
        with:
          artifact_name: ${{ needs.site.outputs.artifact }}
