# Runs one command in Debian 12, for tests.yml.
name: A command in Debian 12

on:
  workflow_call:
    inputs:
      command: {type: string, required: true}
      minutes: {type: number, required: true}

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    container:
      image: debian:bookworm
      # The tests make namespaces and mounts, and start a Docker engine, whose files cannot be on an overlay.
      options: --privileged --init --volume /tmp
    timeout-minutes: ${{ inputs.minutes }}
    env:
      COMMAND: ${{ inputs.command }}
    steps:
      - name: Install the tools of the actions
        run: |
          apt-get update -q
          apt-get install -y -q --no-install-recommends git ca-certificates procps zstd
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0  # Some tests read earlier releases.
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - uses: actions/cache@v6
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/ringleader
          key: ${{ inputs.command }}-${{ github.sha }}
          restore-keys: |
            ${{ inputs.command }}-
            .ci/run-
      - run: sh -c "$COMMAND"
