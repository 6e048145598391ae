#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A machine joins a cluster as it is installed, from the archive and from the package, and the installation ends when it is ready.
. /root/vm/common.sh

tar -xzf hivemind.tar.gz
first=$(realpath hivemind-*/)/bin/hivemind
"$first" dev cluster up --nodes 1
on_first() { "$first" "$@" --socket /var/lib/hivemind-dev/1.sock; }
token() { on_first cluster token create | grep -o 'hmj_[^ ]*' | head -n 1; }
export HIVEMIND_ADVERTISE=10.209.0.254

ends_with 1 env HIVEMIND_JOIN=nonsense hivemind-*/install.sh
busybox httpd -f -p 4484 -h /root/vm &
other=$!
eventually 60 "another program has the port" curl -sf http://127.0.0.1:4484/common.sh
ends_with 2 env HIVEMIND_JOIN="$(token)" hivemind-*/install.sh
kill $other
wait $other || true
[[ ! -e /usr/local/bin/hivemind ]] || fail "something was installed by a run that was refused"
if HIVEMIND_JOIN=nonsense apt-get install -qy --no-install-recommends ./hivemind.deb </dev/null; then fail "apt took a wrong token"; fi
[[ ! -e /usr/bin/hivemind ]] || fail "the package was unpacked with a wrong token"

joined() {
    on_first node ls | has "$HOSTNAME.*ready"
    hivemind image import hello-1.0.tar
    # Emulated, a node may be too late with its word that it has the image.
    eventually 600 "the first node finds the image" \
        on_first app deploy web --image hivemind/hello:1.0 --constraint "node.hostname==$HOSTNAME"
    [[ $(pids web | wc -w) == 1 ]]
    on_first app delete web --yes
}
(cd hivemind-*/ && HIVEMIND_JOIN=$(token) ./install.sh)
hash -r
joined
hivemind cluster leave --yes
hivemind uninstall --yes

HIVEMIND_JOIN=$(token) apt-get install -qy --no-install-recommends ./hivemind.deb </dev/null
hash -r
joined
"$first" dev cluster down
