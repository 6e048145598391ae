# SPDX-License-Identifier: Apache-2.0
name: images

on:
  push:
    branches: [main]

permissions:
  contents: read

# An older commit must not push last.
concurrency:
  group: images
  cancel-in-progress: true

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container: swift:6.3-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: scripts/ci prepare
      - run: scripts/ci images
      - uses: actions/upload-artifact@v6
        with:
          name: images
          if-no-files-found: error
          path: out/release/*-image-*.tar

  # A job of its own, so that the build's dependencies never see the registries' passwords.
  push:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container: swift:6.3-bookworm
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/download-artifact@v7
        with:
          name: images
          path: out/release
      - run: scripts/ci prepare
      - run: make audit ONLY=images
      - run: scripts/ci push "ghcr.io/$GITHUB_REPOSITORY_OWNER" main
        env:
          IMAGE_USER: ${{ github.actor }}
          IMAGE_PASSWORD: ${{ github.token }}
      - run: scripts/ci push "$IMAGE_PREFIX" main
        if: vars.IMAGE_PREFIX != ''
        env:
          IMAGE_PREFIX: ${{ vars.IMAGE_PREFIX }}
          IMAGE_USER: ${{ vars.IMAGE_USER }}
          IMAGE_PASSWORD: ${{ secrets.IMAGE_PASSWORD }}
