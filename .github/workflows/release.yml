# Builds and tests the files of a release, and keeps them as artifacts of the run. It publishes nothing.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  release:
    strategy:
      fail-fast: false
      matrix:
        include:
          - {machine: x86_64, runner: ubuntu-24.04}
          - {machine: aarch64, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    # The build's distribution decides which version of glibc the programs need.
    container: debian:bookworm
    timeout-minutes: 120
    env:
      # The runner's engine may refuse the older default of Debian's client.
      DOCKER_API_VERSION: "1.44"
    steps:
      - name: Install git, so that the programs can name their commit
        run: |
          apt-get update -q
          apt-get install -y -q --no-install-recommends git ca-certificates
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Check that the tag is the project's version
        if: github.ref_type == 'tag'
        run: grep -F "project(ringleader VERSION ${GITHUB_REF_NAME#v} " CMakeLists.txt
      - run: deploy/install-packages test
      - run: deploy/release
      - name: Test the npm package and the wheel
        run: RING_TEST_DIST="$PWD/dist" tests/one tests/packages/release_test.py -k NpmTest -k WheelTest
      - uses: actions/upload-artifact@v7
        with:
          name: ringleader-linux-${{ matrix.machine }}
          path: dist/
          compression-level: 0
          if-no-files-found: error
