#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A cluster under load turns on encryption. A blocked port changes nothing, and a crash in the middle fails no request.
# shellcheck source=lib/dev-cluster.sh
. /root/vm/dev-cluster.sh

# Sends 20 kB each way, over one connection that stays open and over new ones, until the file `stop` exists.
cat >load.py <<'END'
import os, socket, socketserver, sys, time

BODY = b"secret-words" * 1700

class Echo(socketserver.StreamRequestHandler):
    def handle(self):
        while body := self.rfile.read(len(BODY)):
            self.wfile.write(body)

def exchange(connection):
    connection.sendall(BODY)
    with connection.makefile("rb") as reader:
        assert reader.read(len(BODY)) == BODY

if sys.argv[1] == "serve":
    socketserver.ThreadingTCPServer(("", 7000), Echo).serve_forever()
target, count, slowest = (sys.argv[1], int(sys.argv[2])), 0, 0.0
kept = socket.create_connection(target, 30)
while not os.path.exists("stop"):
    start = time.monotonic()
    exchange(kept)
    with socket.create_connection(target, 30) as new:
        exchange(new)
    count, slowest = count + 2, max(slowest, time.monotonic() - start)
    time.sleep(0.1)
print(f"{target}: {count} requests, none failed, the slowest pair took {slowest:.2f} s")
END

inside() { # PID COMMAND...
    nsenter --target "$1" --net -- "${@:2}"
}
tables() { for node in 1 2; do ip netns exec hivedev-$node nft --handle --terse list table inet hivemind | sed -n 1p; done; }
has_no_tunnel() { ! ip -n "hivedev-$1" link show hm.wg; }

"$program" dev cluster up --nodes 2
# An emulated daemon needs long to restart, and its tasks are not to move meanwhile.
on 1 cluster set --down-after 1h
for node in 1 2; do on $node image import hello-1.0.tar; done
on 1 app deploy near --image hivemind/hello:1.0 --constraint node.hostname==node1 --port 7001:7000 --no-wait
on 1 app deploy far --image hivemind/hello:1.0 --constraint node.hostname==node2
eventually 300 'the first container' says '^[1-9][0-9]*$' field near pid
near=$(field near pid) far=$(field far pid) far_address=$(field far address)
for pid in "$near" "$far"; do inside "$pid" python3 load.py serve &>/dev/null & done
for pid in "$near" "$far"; do eventually 120 'the echo server' says 7000 inside "$pid" ss -Htln; done
eventually 300 'the published port' bash -c ': </dev/tcp/10.209.0.2/7001'

rm -f stop
inside "$near" python3 load.py "$far_address" 7000 &
between_containers=$!
# From outside, through the published port of the other node.
python3 load.py 10.209.0.2 7001 &
from_outside=$!
before=$(tables)

ip netns exec hivedev-2 nft 'table ip cloud { chain input { type filter hook input priority 0; udp dport 4486 drop; }; }'
says 'nothing was changed: encrypted packets .*node2.* UDP port 4486' on 1 cluster set --encrypt
for node in 1 2; do eventually 120 'the tunnel is removed' has_no_tunnel $node; done
inside "$near" ip link show eth0 | has 'mtu 1450'
ip netns exec hivedev-2 nft delete table ip cloud

# The leader dies as soon as it sends through the tunnel. The switch is so brief that only a real-time process sees it.
daemon=$(pgrep -f -- "daemon --data-dir /var/lib/hivemind-dev/1 ")
mapfile -d '' command <"/proc/$daemon/cmdline"
# shellcheck disable=SC2016
timeout 600 chrt -f 9 bash -c 'grep -qm1 "hm.vx.*mtu 1390" <(ip -n hivedev-1 monitor link) && kill -KILL "$0"' "$daemon" &
killer=$!
# The leader may die before it answers.
on 1 cluster set --encrypt --no-wait || true
wait $killer || fail "the switch did not start"
says 'switching the nodes' on 2 cluster status
setsid nsenter --net=/run/netns/hivedev-1 -- "${command[@]}" &>>/var/lib/hivemind-dev/node1.log &
eventually 600 'encryption is on' says 'is encrypted' on 1 cluster set --encrypt
for node in 1 2; do
    eventually 120 'the device sends through the tunnel' says 'dev hm.wg' ip -n hivedev-$node -details link show hm.vx
done

ip netns exec hivedev-2 nft -f - <<'END'
table ip count { chain input { type filter hook prerouting priority -400; iifname != "hm*" udp dport 4789 counter; }; }
END
eventually 120 'the doctor is content' says 'healthy and encrypted' on 1 network doctor
touch stop
wait $from_outside || fail "a request from outside failed"
wait $between_containers || fail "a request between containers failed"
ip netns exec hivedev-2 nft list table ip count | has 'counter packets 0 '
if ip netns exec hivedev-2 nft list set inet hivemind overlay_nodes | has elements; then fail "unencrypted packets are accepted"; fi
ip netns exec hivedev-2 ss -Huln | has ':4486 '
inside "$far" ip link show eth0 | has 'mtu 1390'
[[ $(tables) == "$before" ]] || fail "the nftables table was replaced"
"$program" dev cluster down
