#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Beside ufw, firewalld and Docker as Debian installs them, and with `systemctl reload nftables`: names, other containers, the way out
# and published ports work again after whatever happens; a port that nobody published stays closed.
. /root/vm/common.sh

# A machine outside, which knows the way to the containers.
ip netns add outside
ip link add lan type veth peer name lan netns outside
ip address add 198.18.0.1/24 dev lan
ip link set lan up
ip -n outside address add 198.18.0.2/24 dev lan
ip -n outside link set lan up
ip -n outside route add 10.210.0.0/16 via 198.18.0.1
ip netns exec outside busybox httpd -p 8000 -h /root/vm

install_package
hivemind app deploy web --image hivemind/hello:1.0 --replicas 2 --port 8099:8080
read -r first _ <<<"$(pids web)"
read -r one two <<<"$(hivemind ps web -o json | python3 -c '
import json, sys
print(*(task["address"] for task in json.load(sys.stdin)["items"]))')"
inside() { nsenter --target "$first" --net -- "$@"; }
get() { curl -sf --max-time 5 -o /dev/null "$1"; }

works() {
    ip netns exec outside curl -sf --max-time 5 -o /dev/null http://198.18.0.1:8099/ &&
        get http://127.0.0.1:8099/ &&
        inside curl -sf --max-time 5 -o /dev/null "http://$one:8080/" &&
        inside curl -sf --max-time 5 -o /dev/null "http://$two:8080/" &&
        inside curl -sf --max-time 5 -o /dev/null http://198.18.0.2:8000/common.sh &&
        inside python3 -c '
import socket
names = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
names.settimeout(5)
names.sendto(b"hm\1\0\0\1\0\0\0\0\0\0\3web\7default\4hive\10internal\0\0\1\0\1", ("169.254.20.10", 53))
names.recv(512)'
}
check() { # WHAT
    # An emulated processor takes its time for firewalls written in Python.
    eventually 600 "traffic with $1" works
    if ip netns exec outside curl -s --max-time 5 -o /dev/null "http://$one:8080/"; then fail "$1: too much is open"; fi
    eventually 600 "the doctor is content with $1" hivemind network doctor
    echo "works with $1"
}

eventually 120 "traffic without a firewall" works
apt-get install -qy --no-install-recommends ufw
ufw allow 22/tcp
ufw --force enable
check "ufw"
ufw reload
check "ufw reloaded"
ufw status | grep hivemind
journalctl -u hivemind -o cat | has 'allowed container traffic in ufw'
ufw --force disable

apt-get install -qy --no-install-recommends firewalld
systemctl start firewalld
eventually 600 "firewalld has its rules" firewall-cmd --state
check "firewalld"
systemctl restart firewalld
eventually 600 "firewalld has its rules" firewall-cmd --state
check "firewalld restarted"
apt-get purge -qy firewalld

# Docker drops what is forwarded only where it is the one to turn forwarding on, as when it starts first.
systemctl stop hivemind
echo 0 >/proc/sys/net/ipv4/ip_forward
apt-get install -qy --no-install-recommends docker.io
systemctl start docker
iptables -S FORWARD | has -x -- '-P FORWARD DROP'
systemctl start hivemind
check "Docker"
systemctl restart docker
check "Docker restarted"
iptables -S DOCKER-USER | has hivemind

systemctl stop hivemind
hivemind network release
if iptables -S | grep hivemind || ufw show added | grep hivemind; then fail "rules are left"; fi
if compgen -G '/etc/firewalld/policies/hivemind-*.xml'; then fail "policies are left"; fi
systemctl start hivemind
check "Docker, asked again"

since=$(date +%s)
systemctl reload-or-restart nftables
eventually 60 "traffic after the rules were flushed" works
eventually 20 "the log tells of it" says 'restored network configuration' journalctl -u hivemind -o cat --since "@$since"
