#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A user with sudo creates an encrypted cluster, and deploys a project with a build, limits and PostgreSQL.
# The node follows updates and replaces a hung daemon. The project keeps its image and every committed row over a power cut and a reboot.
# shellcheck source=lib/steps.sh
. /root/vm/steps.sh

as_admin() { runuser -u admin -- env -C /home/admin HOME=/home/admin "$@"; }

create_cluster() {
    add_admin
    as_admin mkdir -m 700 .ssh
    as_admin ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519
    as_admin cp .ssh/id_ed25519.pub .ssh/authorized_keys
    echo "localhost $(</etc/ssh/ssh_host_ed25519_key.pub)" >/etc/ssh/ssh_known_hosts
    as_admin hivemind cluster create admin@localhost --advertise 10.0.2.15
    as_admin hivemind cluster status | has 'encrypted between nodes'
    ip -details link show hm.wg | has wireguard
}

deploy_project() {
    hivemind image import postgres.tar
    cp /usr/lib/hivemind/example/busybox notes/
    mv notes/single.yaml notes/compose.yaml
    hivemind up ./notes --build --timeout 20m
    eventually 300 "the route has the build" equals first domain notes.test
}

limits_hold() {
    local pid group
    pid=$(pids notes/web)
    group=/sys/fs/cgroup$(sed 's/^0:://' "/proc/$pid/cgroup")
    equals $'50000 100000\n67108864\n0\n50' cat "$group"/{cpu.max,memory.max,memory.swap.max,pids.max}
    # shellcheck disable=SC2016
    hivemind exec notes/web -- sh -c 'timeout 1 sh -c "while :; do :; done"; for _ in $(seq 60); do sleep 1 & done' || true
    has '^nr_throttled [1-9]' "$group/cpu.stat"
    has '^max [1-9]' "$group/pids.events"
    hivemind image import hello-1.0.tar
    ends_with 137 hivemind run --name greedy --memory 16m hivemind/hello:1.0 tail /dev/zero
    says 'memory limit' hivemind why greedy
    for pid in $(pids notes); do is_confined "$pid"; done
}

has_event() { hivemind timeline | has "$1"; }

systemd_replaces_a_hung_daemon() {
    local daemon
    daemon=$(systemctl show --value -p MainPID hivemind)
    kill -STOP "$daemon"
    eventually 30 "systemd ends the daemon" test ! -e "/proc/$daemon"
    eventually 300 "the event" has_event 'hung or crashed'
    equals first domain notes.test
    if journalctl -u hivemind -o cat | grep 'left-over process.*haproxy'; then fail "HAProxy is in the daemon's service"; fi
}

updates_reach_the_programs() {
    local file
    for file in /usr/sbin/haproxy /usr/bin/containerd; do cp -p $file $file.new && mv $file.new $file; done
    eventually 300 "HAProxy is reloaded" has_event 'HAProxy or one'
    eventually 300 "containerd is restarted" has_event 'containerd or one'
    equals first domain notes.test
}

reservations_protect() {
    local pid
    hivemind deploy kept --image hivemind/hello:1.0 --reserve-memory 100m
    pid=$(pids kept)
    (($(<"/proc/$pid/oom_score_adj") < 0))
    (($(</sys/fs/cgroup/hivemind/memory.low) >= 100 << 20))
    hivemind app rm kept --yes
}

# A profile of the host that attaches by path would deny this step everything.
builds_escape_the_hosts_profiles() {
    echo 'profile strict /bin/busybox { }' | apparmor_parser --replace
    mkdir -p confined && cp /usr/lib/hivemind/example/busybox confined/
    printf '%s\n' 'FROM scratch' 'COPY busybox /bin/busybox' \
        'RUN ["/bin/busybox", "grep", "^hivemind-builder", "/proc/self/attr/current"]' >confined/Dockerfile
    hivemind build -t confined:1 confined
    echo 'profile strict /bin/busybox { }' | apparmor_parser --remove
}

cut_power_after_a_commit() {
    eventually 300 "the database takes a table" sql 'CREATE TABLE IF NOT EXISTS notes (text text)'
    sql "INSERT INTO notes VALUES ('before')"
    exit "$POWER_CUT"
}

project_is_back() { # ROWS
    eventually 600 "the site answers" equals first domain notes.test
    eventually 900 "the database has its rows" equals "$1" sql 'SELECT count(*) FROM notes'
    eventually 300 "the database is healthy" equals healthy database_status
    ip link show hm.wg
}

after_power_cut() {
    project_is_back 1
    sql "INSERT INTO notes VALUES ('after')"
}

after_reboot() {
    project_is_back 2
    journalctl -b -1 -u hivemind-containers -o cat | has -E '[0-9]+ containers stopped'
    if journalctl -o cat --no-pager _TRANSPORT=audit + _TRANSPORT=kernel | grep 'apparmor="DENIED"'; then fail "AppArmor denied something"; fi
}

case $1 in
1)
    steps modern_system create_cluster deploy_project builds_escape_the_hosts_profiles limits_hold reservations_protect \
        updates_reach_the_programs systemd_replaces_a_hung_daemon cut_power_after_a_commit
    ;;
2) steps after_power_cut restart_machine ;;
3) steps after_reboot ;;
*) steps "$@" ;;
esac
