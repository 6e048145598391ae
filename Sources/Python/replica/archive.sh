#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# PostgreSQL's archive_command. It is installed as bin/pgbackrest-archive, because pgBackRest requires its name there.
[ -e /dev/shm/hivemind/archiving ] || exit 0
exec /.hivemind/bin/python3 -m replica push "$1"
