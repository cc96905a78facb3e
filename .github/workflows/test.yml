# Runs the test command of the README.
name: test
on:
  push:
    branches: [main]
  pull_request:
permissions: {}
concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04 # has conda, for deploy/toolchain
    timeout-minutes: 180
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # for the linters and the tests with earlier releases
          persist-credentials: false
      - name: Test on Debian 12
        # The tests create namespaces and cgroups. Their state is on volumes, because the container's root is an
        # overlayfs, which cannot be the upper layer of another. Git refuses a clone that belongs to another user.
        run: |
          docker run --rm --init --privileged --cgroupns host \
            --volume /tmp --volume /var/tmp --volume /var/lib/swarm-lab \
            --env CONDA --volume "$CONDA:$CONDA" --volume "$PWD:/source" --workdir /source debian:12 sh -ec '
              chown -R root: .
              PATH=$PATH:$CONDA/condabin deploy/toolchain install
              ./tests/run'
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          path: build-tests
