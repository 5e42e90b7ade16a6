# The steps of .ci/run that the pull request workflow leaves out: live clusters, packages and the other slow checks.
name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  RUSTUP_TOOLCHAIN: 1.100.1

jobs:
  check:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: live clusters, steps: live moving-suite }
          - { name: random incidents, steps: incidents }
          - { name: checks on real hosts, steps: conditions }
          - { name: follow on real hosts, steps: follow }
          - { name: own rows, steps: own-rows }
          - { name: network faults, steps: network }
          - { name: restarts and playbooks, steps: restart ansible }
          - { name: all variations, steps: variations }
          - { name: incomplete logs, steps: excerpts }
          - { name: simulated plans, steps: simulator }
          - { name: faults without their rules, steps: leads }
          - { name: ticket bundles, steps: bundles }
          - { name: instruction counts, steps: instructions }
          - { name: packages, steps: packages reproducible smoke }
          - { name: browser and integrations, steps: page sinks assistants spark }
          - { name: static checks, steps: python purity docs fuzz deny }
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # The steps install Debian packages, and create namespaces, mounts and firewall rules.
    container:
      image: rust:1.100.1-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: |
          git config --global --add safe.directory "$PWD"
          rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy --no-self-update
      - run: .ci/run ${{ matrix.steps }}
      - uses: actions/upload-artifact@v4
        if: always() && matrix.steps == 'incidents'
        with:
          name: random-incidents
          path: target/tmp/random-incidents
