#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `apt remove` leaves apps and data, the next installation takes them over, `purge` leaves nothing; so does `hivemind uninstall`.
. /root/vm/common.sh

nothing_left() {
    if pgrep -a 'hivemind|containerd|httpd'; then fail "processes are left"; fi
    if pgrep -af 'admin answer-names'; then fail "the stand-in of the name server is left"; fi
    if grep hivemind /sys/kernel/security/apparmor/profiles; then fail "the AppArmor profile is left"; fi
    if grep /var/lib/hivemind /proc/mounts; then fail "mounts are left"; fi
    if ip -o link | grep -E ': hm'; then fail "links are left"; fi
    if nft list tables | grep hivemind; then fail "rules are left"; fi
    for directory in /sys/fs/cgroup/hivemind /var/lib/hivemind /run/hivemind; do
        [[ ! -e $directory ]] || fail "$directory is left"
    done
    if systemctl --no-legend list-units --all 'hivemind*' | grep -v not-found; then fail "units are left"; fi
}

systemctl disable --now containerd
install_package
hivemind app deploy web --image hivemind/hello:1.0 --replicas 2 --port 8080:8080 --volume data:/data --yes
before=$(pids web)
same_containers() { eventually 60 "the same containers run" runs_as web "$before"; }

# The next version takes the place of the daemon, and of nothing else.
daemon=$(systemctl show -p MainPID --value hivemind)
apt-get install -qy --reinstall --no-install-recommends ./hivemind.deb
[[ $(systemctl show -p MainPID --value hivemind) != "$daemon" ]] || fail "the old daemon goes on"
same_containers

# From an image that is being built here it goes without a trace on this system.
mkdir -p /run/image/{upper,work,root}
mount -t overlay overlay -o lowerdir=/,upperdir=/run/image/upper,workdir=/run/image/work /run/image/root
mount -t proc proc /run/image/root/proc
chroot /run/image/root dpkg --purge hivemind
umount -R /run/image/root
same_containers
page 8080 | has visits

apt-get remove -qy hivemind
page 8080 | has visits
[[ -d /var/lib/hivemind/volumes/default/data/data ]]
apt-get install -qy --no-install-recommends ./hivemind.deb
same_containers
systemctl is-enabled hivemind

# What the administrator has switched off stays so with the next version.
systemctl disable --now hivemind
apt-get install -qy --reinstall --no-install-recommends ./hivemind.deb
if systemctl is-enabled hivemind || systemctl is-active hivemind; then fail "a service that was switched off is on"; fi
systemctl enable --now hivemind

# Asked at a terminal, and answered with no: the data stay.
DEBIAN_FRONTEND=teletype python3 -c '
import os, pty, sys
said = b""
def read(terminal):
    global said
    piece = os.read(terminal, 1024)
    was_asked = b"data as well?" in said
    said += piece
    if not was_asked and b"data as well?" in said:
        os.write(terminal, b"no\n")
    return piece
sys.exit(pty.spawn(["apt-get", "purge", "-qy", "hivemind"], read) != 0 or b"/var/lib/hivemind holds" not in said)' </dev/null
[[ -d /var/lib/hivemind/volumes/default/data/data ]]
if pgrep -a 'hivemind|containerd'; then fail "apps go on after a purge"; fi
apt-get install -qy --no-install-recommends ./hivemind.deb
eventually 300 "apps answer again" page 8080
eventually 300 "apps are back" runs web 2
[[ $(apt-get purge -qy hivemind </dev/null 2>&1) == *'volumes are kept in /var/lib/hivemind/volumes'* ]]
[[ -d /var/lib/hivemind/volumes/default/data/data ]]
apt-get install -qy --no-install-recommends ./hivemind.deb
echo 'hivemind hivemind/purge-data boolean true' | debconf-set-selections
apt-get purge -qy hivemind
nothing_left

# A program that was copied by hand, as 0.1.0 was, would hide that of the package. The archive replaces it.
install /bin/true /usr/local/bin/hivemind
says 'would shadow the program' apt-get install -qy --no-install-recommends ./hivemind.deb

# The archive, for systems without apt.
tar -xzf hivemind.tar.gz
echo 'HIVEMIND_CONTAINER_SUBNET=nonsense' >/etc/default/hivemind
ends_with 4 hivemind-*/install.sh
rm /etc/default/hivemind
hivemind-*/install.sh
hash -r
hivemind image import hello-1.0.tar
hivemind app deploy web --image hivemind/hello:1.0 --port 8080:8080
page 8080 | has hello
says 'already installed in /usr/local' apt-get install -qy --no-install-recommends ./hivemind.deb
[[ ! -e /usr/bin/hivemind ]] || fail "the package was installed beside a copy that hides it"
page 8080 | has hello
hivemind uninstall --yes
nothing_left
if find /usr/local -name '*hivemind*' | grep .; then fail "files are left"; fi
