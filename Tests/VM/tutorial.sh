#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A new user deploys and updates an app with nothing but the archive, then with the package, and finds an app again after a reboot.
. /root/vm/common.sh

first_steps() {
    hash -r
    hivemind image import hello-1.0.tar
    hivemind image import hello-1.1.tar
    hivemind app deploy hello --image hivemind/hello:1.0 --replicas 3 --port 8080:8080
    page 8080 | has 'hello 1.0'
    hivemind app update hello --image hivemind/hello:1.1
    page 8080 | has 'hello 1.1'
    hivemind app delete hello --yes
    [[ -z $(hivemind ps -o name) ]]
}

case $1 in
1)
    tar -xzf hivemind.tar.gz
    hivemind-*/install.sh
    first_steps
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
    first_steps
    hivemind app deploy hello --image hivemind/hello:1.1 --port 8080:8080
    exit $REBOOT
    ;;
2)
    eventually 600 "the app is back" page 8080
    apt-get remove -qy hivemind
    page 8080 | has 'hello 1.1'
    ;;
esac
