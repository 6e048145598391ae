#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Two nodes encrypt what their containers say: a request crosses, and whoever listens between them reads nothing of it. Who sends to the
# overlay in the clear is not heard. The link that encrypts is put back when somebody removes it, and goes when its node leaves.
# shellcheck source=lib/dev-cluster.sh
. /root/vm/dev-cluster.sh

# Runs a command while it listens on a link, and says how it ended, how many frames had the words in them, and how many went to the ports
# of what is encrypted and of the overlay.
cat >wire.py <<'END'
import socket, subprocess, sys, threading, time

link, words, command = sys.argv[1], sys.argv[2].encode(), sys.argv[3:]
wire = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
wire.bind((link, 0))
wire.settimeout(0.2)
frames, end = [], [None]

def listen():
    while end[0] is None or time.monotonic() < end[0]:
        try:
            frames.append(wire.recv(65536))
        except TimeoutError:
            pass

def count(port):
    return sum(f[12:14] == b"\x08\x00" and f[23] == 17 and f[36:38] == port.to_bytes(2, "big") for f in frames)

thread = threading.Thread(target=listen)
thread.start()
status = subprocess.run(command, stdout=subprocess.DEVNULL).returncode
# What is on its way arrives.
end[0] = time.monotonic() + 1
thread.join()
print(f"status={status} read={sum(words in f for f in frames)} encrypted={count(4486)} overlay={count(4789)}")
END

# A frame of the cluster's network in the clear, as a machine between the nodes could send it, with a member's address.
cat >forge.py <<'END'
import socket, sys

header = bytes([8, 0, 0, 0, 0, 0x10, 0, 0])
frame = b"\xff" * 6 + b"\x02\x00\x00\x00\x00\x01" + b"\x08\x00" + b"forged-words" * 8
sender = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
sender.setsockopt(socket.SOL_IP, socket.IP_TRANSPARENT, 1)
sender.bind((f"{sys.argv[1]}.2", 0))
for _ in range(5):
    sender.sendto(header + frame, (f"{sys.argv[1]}.1", 4789))
END

expect() { # PATTERN WHAT COMMAND...
    local seen
    seen=$("${@:3}")
    [[ $seen =~ ^$1$ ]] || fail "$2: $seen"
    echo "$2: $seen"
}

"$program" dev cluster up --nodes 2 --encrypt
on 2 cluster status | has 'encrypted between nodes'
for node in 1 2; do on $node image import hello-1.0.tar; done
on 1 app deploy near --image hivemind/hello:1.0 --constraint node.hostname==node1
on 1 app deploy far --image hivemind/hello:1.0 --constraint node.hostname==node2
near=$(field near pid) far=$(field far address)
ask() { nsenter --target "$near" --net -- curl -sf --max-time 20 "http://$far:8080/"; }
eventually 120 'a request crosses' says '^hello 1.0' ask

# The listener hears what is not encrypted.
busybox httpd -p 10.209.0.254:8000 -h /root/vm
expect 'status=0 read=[1-9][0-9]* encrypted=[0-9]+ overlay=0' 'in the clear' \
    python3 wire.py hivedevp1 plain-words \
    ip netns exec hivedev-1 curl -sf --max-time 20 'http://10.209.0.254:8000/common.sh?plain-words'
expect 'status=0 read=0 encrypted=[1-9][0-9]* overlay=0' 'between containers' \
    python3 wire.py hivedevp1 secret-words \
    nsenter --target "$near" --net -- curl -sf --max-time 20 "http://$far:8080/?secret-words"

eventually 120 'the doctor is content' says 'healthy and encrypted' on 1 network doctor
eventually 120 'the node tells of its keys' says 'last handshake' on 1 node info node2

# A node that does not encrypt hears such a frame, one that does is deaf to it.
"$program" dev cluster up --nodes 1 --dir /var/lib/hivemind-plain --prefix plain --network 10.208.0
eventually 120 'the overlay of the other node' says ',UP' ip -n plain-1 link show hm.vx
# Every node drops the frames of strangers. This one is alone, so it is told of a second member.
ip netns exec plain-1 nft add element inet hivemind overlay_nodes '{ 10.208.0.2 }'
forge() { # NAMESPACE NETWORK
    ip netns exec "$1" python3 wire.py hm.vx forged-words nsenter --target 1 --net -- python3 forge.py "$2"
}
expect 'status=0 read=[1-9][0-9]* .*' 'forged, without encryption' forge plain-1 10.208.0
expect 'status=0 read=0 .*' 'forged, with encryption' forge hivedev-1 10.209.0
"$program" dev cluster down --dir /var/lib/hivemind-plain

ip -n hivedev-1 link delete hm.wg
eventually 180 'the link that was removed is back' ask
on 2 cluster leave --yes
is_gone() { ! ip -n hivedev-2 link show hm.wg; }
eventually 180 'the link goes with the cluster' is_gone
"$program" dev cluster down
