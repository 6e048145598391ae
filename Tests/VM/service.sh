#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The service leaves apps alone, says what is wrong, and writes to the journal as it should. Containers are confined.
. /root/vm/common.sh
install_package
hivemind app deploy web --image hivemind/hello:1.0 --replicas 2 --port 8080:8080 --memory 64m
before=$(pids web)

if systemctl show -p After -p Wants -p Requires hivemind hivemind-containers | grep network-online; then
    fail "a card without an address would hold it up"
fi
[[ $(systemctl show -p TasksMax --value hivemind) == infinity ]]

systemctl stop hivemind
page 8080 | has hello
systemctl start hivemind
eventually 60 "the same containers run" runs_as web "$before"
systemctl restart hivemind
eventually 60 "the same containers run" runs_as web "$before"
if journalctl -u hivemind -o cat | grep -iE 'left-over|remains running|still around'; then fail "systemd warns of what is to stay"; fi
# One time a line, and it is the journal's.
if journalctl -u hivemind -o cat | grep -E '20[0-9]{2}-[0-9]{2}-[0-9]{2}T'; then fail "lines bear a time of their own"; fi

# A crash leaves a backtrace with function names in the journal, and systemd starts the daemon again.
crashed=$(systemctl show -p MainPID --value hivemind)
kill -SEGV "$crashed"
eventually 300 "the journal has the backtrace" says ' in hivemindd' journalctl -u hivemind -o cat
eventually 300 "the daemon has ended" test ! -e "/proc/$crashed"
eventually 120 "the same containers run" runs_as web "$before"

# A start that fails says why at once, as an error.
echo 'HIVEMIND_CONTAINER_SUBNET=nonsense' >/etc/default/hivemind
if systemctl restart hivemind; then fail "it started with a wrong option"; fi
# The journal takes lines at its own pace.
eventually 20 "the status says why" says 'error:.*nonsense' systemctl status hivemind
eventually 20 "the journal says why" says 'error:.*nonsense' journalctl -u hivemind -p warning -o cat
page 8080 | has hello
rm /etc/default/hivemind
systemctl restart hivemind

# A node that is alone is called like its machine.
hostnamectl set-hostname another
systemctl restart hivemind
eventually 120 "the new name" sh -c 'hivemind node ls | grep -qw another'
eventually 120 "both replicas run" runs web 2

first=$(pids web | cut -d ' ' -f 1)
[[ $(cat "/proc/$first/attr/current") == "hivemind-default (enforce)" ]]
[[ $(cat "/proc/$first/cgroup") == 0::/hivemind/* ]]
[[ $(cat "/sys/fs/cgroup$(cut -d : -f 3 "/proc/$first/cgroup")/memory.max") == $((64 << 20)) ]]
nsenter --target "$first" --mount --pid --root --wd -- /bin/busybox sh -c 'cat /proc/self/attr/current'
hivemind app delete web --yes

# An app has port 53, and systemd-resolved keeps its own.
hivemind app deploy names --image hivemind/hello:1.0 --port 53:8080
page 53 | has hello
dig +tcp +short +time=30 @127.0.0.53 localhost | has -x 127.0.0.1
