#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Replicas share an export of an NFS server; what cannot be mounted is said, and nothing stays mounted.
. /root/vm/common.sh

apt-get install -qy --no-install-recommends nfs-kernel-server </dev/null
mkdir -p -m 777 /srv/shared /srv/closed
echo '/srv/shared 127.0.0.1(rw,no_subtree_check,no_root_squash)' >/etc/exports
systemctl restart nfs-server
install_package

unmounted() { ! grep -qs ' - nfs4\? ' /proc/[0-9]*/mountinfo; }
deploy() { # APP PATH OPTIONS
    hivemind app deploy "$1" --image hivemind/hello:1.0 \
        --mount "dst=/data,volume-opt=type=nfs,volume-opt=device=:$2,\"volume-opt=o=$3\""
}
refused() { # WORDS APP PATH OPTIONS
    local said
    if said=$(deploy "${@:2}" 2>&1); then fail "$2 was deployed"; fi
    has "$1" <<<"$said" || fail "$said"
    hivemind app delete "$2" --yes
}

cat >compose.yaml <<'END'
name: shop
services:
  web: {image: "hivemind/hello:1.0", volumes: ["data:/data"], deploy: {replicas: 2}}
volumes:
  data: {driver_opts: {type: nfs, o: "addr=localhost,rw,nfsvers=4", device: ":/srv/shared"}}
END
hivemind up -d
read -r one other <<<"$(pids shop)"
echo kept >"/proc/$one/root/data/note"
systemctl restart hivemind
eventually 120 "the daemon is back" runs shop 2
has kept "/proc/$other/root/data/note"
hivemind down --volumes --yes
has kept /srv/shared/note
eventually 120 "nothing is mounted" unmounted

deploy third /srv/shared addr=127.0.0.1,nolock
has kept "/proc/$(pids third)/root/data/note"
refused 'denied' closed /srv/closed addr=127.0.0.1,nolock

# The server falls silent.
nft 'add table inet silent; add chain inet silent in { type filter hook input priority 0; }; add rule inet silent in tcp dport 2049 drop'
refused 'is not responding' silent /srv/shared addr=127.0.0.1,nfsvers=4
timeout 150 hivemind app delete third --yes
nft delete table inet silent
eventually 240 "nothing is mounted" unmounted
eventually 240 "no mount point is left" rmdir /run/hivemind-nfs
