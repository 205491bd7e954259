# Runs CI on each push, and the slow suites once a week.
name: Tests

on:
  push:
  pull_request:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  ci:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    uses: ./.github/workflows/debian.yml
    with: {command: .ci/run, minutes: 90}

  weekly:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        suites:
          - --group sanitizers
          - --group sanitized-servers
          - --group sanitized-soak
          - --group threads
          - --group fuzz
          - --group clang
          - --group mutants
          - --group soak
          - --group faults
          - --group depth
          - --group clients
          - --group compose
          - --group deployment
          - --group arm-unit
          - --group arm
          - --group systems
    uses: ./.github/workflows/debian.yml
    with:
      command: tests/run ${{ matrix.suites }}
      minutes: 180

  support:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Check that no image is near the end of its support
        run: python3 tests/tidy/support_dates.py

  ubuntu:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: sudo deploy/install-packages build clients
      - name: Build and test with CMake's defaults
        run: cmake -B build && cmake --build build --parallel "$(nproc)" && ctest --test-dir build --output-on-failure
      - name: Run the README's commands in the same folder, without root
        run: deploy/up && tests/run && deploy/down
