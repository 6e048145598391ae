#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Every app is back after a reboot, and after two power cuts, the first right after the deploy.
. /root/vm/common.sh

are_alive() { # APP COUNT
    local pid count=0
    for pid in $(pids "$1"); do
        if grep -qsa /app/start "/proc/$pid/cmdline"; then count=$((count + 1)); fi
    done
    [[ $count == "$2" ]]
}
has_note() { has kept "/proc/$(pids app1)/root/data/note"; }
holds_seven() { [[ $(ls "$1" | wc -l) == 7 ]]; }

all_back() {
    # First the answer: right after a boot the state still tells of the containers before it.
    for number in 1 2 3 4; do
        eventually 600 "app$number answers" says "hello 1.0" page 808$number
        eventually 300 "app$number runs" runs app$number 1
    done
    eventually 300 "three replicas run" are_alive many 3
    eventually 60 "the volume has what was written" has_note
}

case $1 in
1)
    install_package
    for number in 1 2 3 4; do
        hivemind app deploy app$number --image hivemind/hello:1.0 --port 808$number:8080 --volume data$number:/data
    done
    hivemind app deploy many --image hivemind/hello:1.1 --replicas 3
    echo kept >"/proc/$(pids app1)/root/data/note"
    sync -f /var/lib/hivemind/volumes
    exit $POWER_CUT
    ;;
2)
    all_back
    exit $REBOOT
    ;;
3)
    all_back
    exit $POWER_CUT
    ;;
4)
    all_back
    # Nothing of the boots before is left.
    for directory in containerd/state/io.containerd.runtime.v2.task runc; do
        eventually 120 "seven containers in $directory" holds_seven "/var/lib/hivemind/$directory/hivemind"
    done
    ;;
esac
