# SPDX-License-Identifier: Apache-2.0
name: test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      runner: { type: string, required: true }

permissions:
  contents: read

jobs:
  test:
    runs-on: ${{ inputs.runner || 'ubuntu-24.04' }}
    timeout-minutes: 150
    container:
      image: swift:6.3-bookworm
      # The tests run containerd as root. It needs the host's cgroups and data directories that are not on overlayfs.
      options: --privileged --init --cgroupns host --volume /tmp --volume /var/tmp
    env:
      HIVEMIND_BUILD_CACHE: /var/cache/hivemind/build
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # Without it, the tests of Helm, Trivy, restic and the docker CLI are skipped.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - id: prepare
        run: scripts/ci prepare
      - name: Restore the build cache
        id: cache
        uses: actions/cache/restore@v5
        with:
          path: ${{ env.HIVEMIND_BUILD_CACHE }}
          key: build-${{ runner.arch }}-${{ steps.prepare.outputs.toolchain }}-${{ github.sha }}
          restore-keys: build-${{ runner.arch }}-${{ steps.prepare.outputs.toolchain }}-
      - run: .ci/run
      # The build is worth keeping after a failed test, too.
      - name: Save the build cache
        if: ${{ !cancelled() && steps.cache.outcome == 'success' && steps.cache.outputs.cache-hit != 'true' }}
        uses: actions/cache/save@v5
        with:
          path: ${{ env.HIVEMIND_BUILD_CACHE }}
          key: ${{ steps.cache.outputs.cache-primary-key }}
      - name: Keep the logs
        if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: test-logs-${{ runner.arch }}
          path: out/*.log
