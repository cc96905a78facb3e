# Publishes the release directory of a tag on GitHub Pages. deploy/releaselib/README.md has the repository's settings.
name: release
on:
  push:
    tags: ["v*"]
permissions: {}
concurrency: pages

jobs:
  build:
    runs-on: ubuntu-24.04 # has conda, for deploy/toolchain
    timeout-minutes: 120
    permissions:
      contents: read
      pages: read
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the version contains the number of commits
          persist-credentials: false
      - id: pages
        uses: actions/configure-pages@v5
      - name: Build and sign on Debian 12
        env:
          URL: ${{ steps.pages.outputs.base_url }}
          RELEASE_KEY: ${{ secrets.RELEASE_KEY }}
        # The image's libraries are upgraded, because the mirror has only the sources of their current versions.
        run: |
          printf '%s\n' "${RELEASE_KEY:?the repository needs this secret}" |
            docker run --rm --interactive --env URL --env CONDA --volume "$CONDA:$CONDA" \
              --volume "$PWD:/source" --workdir /source debian:12 sh -ec '
              (umask 077; cat >/run/release.key)
              apt-get update
              DEBIAN_FRONTEND=noninteractive apt-get upgrade -y
              PATH=$PATH:$CONDA/condabin deploy/toolchain install
              deploy/packages package release
              deploy/release --url "$URL" --key /run/release.key --out build/release'
      - uses: actions/upload-pages-artifact@v4
        with:
          path: build/release

  publish:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 20
    permissions:
      id-token: write
      pages: write
    environment:
      name: github-pages
      url: ${{ steps.pages.outputs.page_url }}
    steps:
      - id: pages
        uses: actions/deploy-pages@v4
