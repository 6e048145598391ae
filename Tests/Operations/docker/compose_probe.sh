#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The main process of the containers in slow_compose_effects.py. It writes what it observes to /out/$PROBE, as `name: value`.
out="/out/$PROBE"
say() {
    name=$1
    shift
    echo "$name: $(echo "$*" | tr '\n\t' '; ' | tr -s ' ')" >>"$out"
}

say arguments "$(printf '[%s]' "$@")"
say ids "$(id -u):$(id -g) $(id -G | tr ' ' '\n' | sort -n)"
say directory "$(pwd)"
say umask "$(umask)"
say is-first-process "$([ $$ = 1 ] && echo yes)"
say terminal "$([ -t 1 ] && echo yes)"
say hostname "$(hostname)"
say oom-score "$(cat /proc/self/oom_score_adj)"
for name in CapEff CapPrm CapBnd CapAmb NoNewPrivs Seccomp Cpus_allowed_list; do
    say "$name" "$(grep "^$name:" /proc/self/status | cut -f2)"
done
tail -n +2 /proc/self/limits | while read -r line; do
    say "limit $(echo "$line" | cut -c5-26 | sed 's/ *$//')" "$(echo "$line" | cut -c27-)"
done
env | grep -v '^HOSTNAME=\|^PROBE=\|^CHECK=' | while IFS='=' read -r name value; do say "env $name" "$value"; done
for name in ipc uts pid net cgroup user; do say "namespace $name" "$(readlink /proc/self/ns/$name)"; done
for name in kernel/domainname kernel/shmmax net/core/somaxconn net/ipv4/ip_unprivileged_port_start net/ipv4/ping_group_range; do
    say "sysctl $name" "$(cat /proc/sys/$name)"
done
for name in cpu.shares cpu.cfs_quota_us cpu.cfs_period_us cpu.weight cpu.max pids.max memory.limit_in_bytes \
    memory.soft_limit_in_bytes memory.memsw.limit_in_bytes memory.swappiness memory.oom_control memory.max memory.low \
    memory.swap.max blkio.weight blkio.throttle.read_bps_device blkio.throttle.write_bps_device \
    blkio.throttle.read_iops_device blkio.throttle.write_iops_device io.max io.weight; do
    # The first path is that of cgroup v1.
    say "cgroup $name" "$(cat "/sys/fs/cgroup/${name%%.*}/$name" "/sys/fs/cgroup/$name" 2>/dev/null | head -n 1)"
done
awk '$5 ~ "^/(x/.*|dev/shm|sys|proc/sys|proc/kcore|etc/hosts)?$" {
    for (i = 7; $i != "-"; i++) if ($5 ~ "/x/(shared|slave|ro)") peers = peers " " substr($i, 1, 6)
    print $5, $6 peers, ($(i + 1) == "tmpfs" && $5 != "/proc/kcore" ? $(i + 3) : "")
    peers = ""
}' /proc/self/mountinfo | while read -r point rest; do
    # crun omits nosuid, nodev and noexec here. No file of /proc/sys needs them.
    if [ "$point" = /proc/sys ]; then rest=${rest%%,*}; fi
    if [ ! -f "$point" ] || [ "$point" = /etc/hosts ]; then say "mount $point" "$rest"; fi
done
find /x /run/secrets -mindepth 1 -maxdepth 2 2>/dev/null | while read -r path; do
    say "file $path" "$(stat -c '%u:%g %a %F' "$path") $([ -f "$path" ] && head -c 20 "$path" 2>/dev/null)"
done
say hosts "$(grep '\.test' /etc/hosts | sed "s/^$(hostname -i 2>/dev/null | cut -d' ' -f1)\t/OWN /" | sort)"
say resolver "$(grep '^nameserver\|^search\|^options' /etc/resolv.conf)"
say check "$(sh -c "${CHECK:-}" 2>&1)"

trap 'say signal TERM; exit' TERM
trap 'say signal USR1; sleep 1; say graceful yes; sleep 5; say killed no; exit' USR1
say ready yes
sleep 1000 &
wait
