# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Sourced by scripts/test and scripts/simulate, in the root of the checkout.

export HIVEMIND_BUILD_DIR=${HIVEMIND_BUILD_DIR:-.build/release}

# Brings the chosen build up to date.
build_tests() {
    case ${HIVEMIND_BUILD_DIR%/} in
    .build/release) scripts/build tests ;;
    .build/edit) scripts/build edit ;;
    .build/debug) scripts/build debug ;;
    *)
        echo "error: cannot build $HIVEMIND_BUILD_DIR: its flags are not known here" >&2
        echo "hint: run 'scripts/build variant NAME FLAG...', then repeat this command with --no-build" >&2
        return 2
        ;;
    esac
}

# Fails unless the chosen build has the named file.
require_built() {
    [[ ! -x $HIVEMIND_BUILD_DIR/$1 ]] || return 0
    printf 'error: there is no %s\nhint: run scripts/build tests\n' "$HIVEMIND_BUILD_DIR/$1" >&2
    return 2
}
