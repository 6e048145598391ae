#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A new user follows the first tutorial with nothing but the archive, then with the package, and finds an app again after a reboot.
. /root/vm/common.sh

follow() { # SCRIPTS
    ln -sfn "$1" scripts
    # All of it but what only the sources need.
    awk '/^```/ { inside = /^```sh/; next } inside' first-app.md | grep -vE '^make |hivemind daemon &$' >tutorial
    [[ $(grep -c hivemind tutorial) -gt 15 ]]
    hash -r
    bash -euxo pipefail tutorial
    [[ -z $(hivemind ps -o name) ]]
}

case $1 in
1)
    tar -xzf hivemind.tar.gz
    hivemind-*/install.sh
    follow /usr/local/lib/hivemind
    hivemind uninstall --yes

    apt-get install -qy --no-install-recommends ./hivemind.deb </dev/null
    for file in man/man1/hivemind.1.gz bash-completion/completions/hivemind zsh/vendor-completions/_hivemind \
        fish/vendor_completions.d/hivemind.fish; do
        [[ -s /usr/share/$file ]] || fail "the package has no $file"
    done
    for program in hivemind hivemindd hivemind-log; do
        # The names of sections stand at the end of a program.
        if tail -c 8192 /usr/bin/$program | has -aF .debug_info; then fail "$program is not stripped"; fi
        du -m /usr/bin/$program
    done
    follow /usr/lib/hivemind
    hivemind app deploy hello --image hivemind/hello:1.1 --port 8080:8080
    exit $REBOOT
    ;;
2)
    eventually 600 "the app is back" page 8080
    apt-get remove -qy hivemind
    page 8080 | has 'hello 1.1'
    ;;
esac
