# shellcheck shell=bash
# SPDX-License-Identifier: Apache-2.0
# For the cases that run `dev cluster` from the unpacked archive.
# shellcheck source=common.sh
. /root/vm/common.sh

program=$(realpath hivemind-*/)/bin/hivemind
on() { # NODE ARGUMENTS...
    "$program" "${@:2}" --socket "/var/lib/hivemind-dev/$1.sock"
}
field() { # APP NAME
    on 1 ps "$1" -o json | python3 -c 'import json, sys; print(json.load(sys.stdin)["items"][0][sys.argv[1]])' "$2"
}
