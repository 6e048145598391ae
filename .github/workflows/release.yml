# SPDX-License-Identifier: Apache-2.0
name: release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  test:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    uses: ./.github/workflows/test.yml
    with:
      runner: ${{ matrix.runner }}

  # Releases are built without the build cache, on Debian 12, whose glibc is the oldest that the packages support.
  package:
    strategy:
      matrix:
        include:
          - { architecture: amd64, runner: ubuntu-24.04 }
          - { architecture: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 150
    container: swift:6.3-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: scripts/ci prepare
      - run: scripts/ci package "$GITHUB_REF_NAME"
        env:
          PUBLIC_KEYS: ${{ vars.RELEASE_KEYRING }}
      - run: make audit ONLY=images
      - uses: actions/upload-artifact@v6
        with:
          name: release-${{ matrix.architecture }}
          if-no-files-found: error
          path: out/release

  # Only this job has the secret key. It compiles nothing, and runs only GitHub's own actions.
  publish:
    needs: [test, package]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container: swift:6.3-bookworm
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # One after the other, because both have the wheel and the public keys.
      - uses: actions/download-artifact@v7
        with:
          name: release-amd64
          path: out/release
      - uses: actions/download-artifact@v7
        with:
          name: release-arm64
          path: out/release
      - run: scripts/ci prepare
      - run: scripts/ci sign
        env:
          SECRET_KEY: ${{ secrets.RELEASE_KEY }}
          RELEASE_PASSPHRASE: ${{ secrets.RELEASE_PASSPHRASE }}
          RELEASE_URL: ${{ vars.RELEASE_URL }}
      - run: scripts/ci push "ghcr.io/$GITHUB_REPOSITORY_OWNER" "${GITHUB_REF_NAME#v}"
        env:
          IMAGE_USER: ${{ github.actor }}
          IMAGE_PASSWORD: ${{ github.token }}
      - run: scripts/ci push "$IMAGE_PREFIX" "${GITHUB_REF_NAME#v}"
        if: vars.IMAGE_PREFIX != ''
        env:
          IMAGE_PREFIX: ${{ vars.IMAGE_PREFIX }}
          IMAGE_USER: ${{ vars.IMAGE_USER }}
          IMAGE_PASSWORD: ${{ secrets.IMAGE_PASSWORD }}
      - run: scripts/ci publish "$GITHUB_REF_NAME"
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
