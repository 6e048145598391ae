#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# PostgreSQL's archive_command. It is installed as bin/pgbackrest-archive, because pgBackRest requires its name there.
run=/dev/shm/hivemind
[ -e $run/stanza ] || exit 0
read -r stanza <$run/stanza
if [ -e $run/archive.json ]; then
    said=$(/.hivemind/bin/python3 -m replica wal push $run/archive.json "$stanza" "$1" 2>&1)
else
    said=$(/.hivemind/bin/pgbackrest --config=$run/archive.conf --stanza="$stanza" archive-push "$1" 2>&1)
fi
code=$?
[ -z "$said" ] || echo "$said" >&2
case $code$said in [!0]* | *"dropped WAL"*) : >$run/archive.failed ;; esac
exit $code
