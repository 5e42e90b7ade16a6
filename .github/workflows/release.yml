# A release is one tag: v and the version of Cargo.toml. This file is linted, and has never run; see docs/install.md.
name: release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

env:
  RUSTUP_TOOLCHAIN: 1.100.1

jobs:
  build:
    strategy:
      matrix:
        include:
          - { target: x86_64-unknown-linux-gnu, runner: ubuntu-24.04, container: "rust:1.100.1-bookworm" }
          - { target: aarch64-unknown-linux-gnu, runner: ubuntu-24.04-arm, container: "rust:1.100.1-bookworm" }
          - { target: x86_64-apple-darwin, runner: macos-15-intel }
          - { target: aarch64-apple-darwin, runner: macos-15 }
    runs-on: ${{ matrix.runner }}
    container: ${{ matrix.container }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: |
          git config --global --add safe.directory "$PWD"
          rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update
      - name: Tag, address and changelog agree
        run: packaging/notes "$GITHUB_REF_NAME" "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      - name: The C library that is linked in has all security updates
        if: runner.os == 'Linux'
        run: apt-get update -qq && apt-get install -y -qq libc6-dev
      - run: packaging/build
      - name: It gives the README's answer
        run: scripts/docs/first-answer target/stage/galera-rca | cmp - docs/first-answer.svg
      - name: Static, small, and the same when built again elsewhere
        if: runner.os == 'Linux'
        run: |
          packaging/checks/program
          packaging/checks/size
          packaging/checks/image
          scripts/build/reproducible --whole
      - name: The page for a browser
        if: matrix.target == 'x86_64-unknown-linux-gnu'
        run: .ci/run page-build && cp target/galera-rca.html target/dist/
      - name: The source of the C library goes with the program that contains it
        if: matrix.target == 'x86_64-unknown-linux-gnu'
        run: |
          sed -i 's/^Types: deb$/& deb-src/' /etc/apt/sources.list.d/debian.sources
          apt-get update -qq
          cd target/dist
          apt-get source --download-only "glibc=$(dpkg-query -Wf "\${source:Version}" libc6)"
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.target }}
          path: target/dist
          if-no-files-found: error

  publish:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      packages: write
      id-token: write
      attestations: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5
        with:
          path: target/dist
          merge-multiple: true
      - run: |
          rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update
          packaging/finish
          packaging/notes "$GITHUB_REF_NAME" "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" >target/notes.md
      - uses: actions/attest-build-provenance@v3
        with:
          subject-checksums: target/dist/SHA256SUMS
      - name: One image for both architectures
        run: |
          buildah login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
          buildah manifest create both
          for image in target/dist/*.oci.tar; do
            buildah manifest add both "oci-archive:$image"
          done
          buildah manifest push --all both "docker://ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}"
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file target/notes.md target/dist/*
