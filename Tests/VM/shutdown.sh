#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# When the machine goes down, containers get their signal while their mounts are there, and one that ignores it holds up nobody.
. /root/vm/common.sh

case $1 in
1)
    install_package
    hivemind app deploy polite --image hivemind/hello:1.0 --volume polite:/data -- \
        /bin/sh -c 'trap "sleep 1; echo ended >/data/end; sync; exit 0" TERM; while :; do sleep 60 & wait; done'
    hivemind app deploy deaf --image hivemind/hello:1.0 --stop-timeout 5s -- \
        /bin/sh -c 'trap "" TERM INT; while :; do sleep 60; done'
    hivemind app deploy stubborn --image hivemind/hello:1.0 --stop-timeout 1h -- \
        /bin/sh -c 'trap "" TERM INT; while :; do sleep 60; done'
    exit $REBOOT
    ;;
2)
    for app in polite deaf stubborn; do eventually 600 "$app runs" runs $app 1; done
    [[ $(cat /var/lib/hivemind/volumes/default/polite/data/end) == ended ]]
    journalctl -b -1 -u hivemind-containers -o cat | has '3 containers stopped, 2 with SIGKILL'
    # From the first word of the end to the last one of the journal.
    begun=$(journalctl -b -1 -u hivemind-containers -o short-unix | awk '/Stopping/ && !seen++ { print int($1) }')
    ended=$(journalctl -b -1 -o short-unix -n 1 | awk 'NR == 1 { print int($1) }')
    ((ended - begun < 60)) || fail "it took $((ended - begun)) s"
    ;;
esac
