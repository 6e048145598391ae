# SPDX-License-Identifier: Apache-2.0
# What the cases share. Read by them in the virtual machine: `. /root/vm/common.sh`.
set -euo pipefail
cd /root/vm
export DEBIAN_FRONTEND=noninteractive
trap 'echo "failed in line $LINENO of $0: $BASH_COMMAND" >&2' ERR

# A case ends with these to go on in its next turn.
REBOOT=100 POWER_CUT=101

fail() { echo "$*" >&2 && exit 1; }

# Waits until a command succeeds, at most SECONDS: many, as the processor is emulated. Only the last status of a function counts here.
eventually() { # SECONDS WHAT COMMAND...
    local deadline=$((SECONDS + $1)) what=$2
    shift 2
    until "$@" >/root/vm/last-try 2>&1; do
        ((SECONDS < deadline)) || fail "not in time: $what"$'\n'"$(tail -n 20 /root/vm/last-try)"
        sleep 0.5
    done
}

install_package() {
    apt-get install -qy --no-install-recommends ./hivemind.deb </dev/null
    hivemind image import hello-1.0.tar
    hivemind image import hello-1.1.tar
}

# In a pipe: reads to the end, so that nobody before it fails for want of a reader.
has() { grep "$@" >/dev/null; }

says() { # PATTERN COMMAND...
    local said
    said=$("${@:2}" 2>&1) || true
    echo "$said"
    has -- "$1" <<<"$said"
}

ends_with() { # STATUS COMMAND...
    local status=0
    "${@:2}" || status=$?
    [[ $status == "$1" ]] || fail "ended with $status, not $1: ${*:2}"
}

page() { curl -sf --max-time 30 "http://127.0.0.1:$1/"; }

# Pids of all running tasks of an app.
pids() { hivemind ps "$1" -o json | python3 -c '
import json, sys
print(*sorted(task["pid"] for task in json.load(sys.stdin)["items"] if task["state"] == "running"))'; }

runs() { # APP COUNT
    [[ $(pids "$1" | wc -w) == "$2" ]]
}

runs_as() { # APP PIDS
    [[ $(pids "$1") == "$2" ]]
}
