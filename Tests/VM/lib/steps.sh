# shellcheck shell=bash
# SPDX-License-Identifier: Apache-2.0
# For the cases that consist of named steps.
# shellcheck source=common.sh
. /root/vm/common.sh
set -E

RELEASE=http://127.0.0.1:8000/release
# A correctly signed release of another publisher.
FOREIGN=http://127.0.0.1:8000/foreign

steps() { # FUNCTION...
    local step begun
    for step in "$@"; do
        echo "-- $step"
        begun=$SECONDS
        "$step"
        echo "ok: $step ($((SECONDS - begun)) s)"
    done
}

restart_machine() { exit "$REBOOT"; }

equals() { # TEXT COMMAND...
    local output
    output=$("${@:2}") || return
    [[ $output == "$1" ]] || { echo "expected '$1', got '$output': ${*:2}" >&2 && return 1; }
}

rejects() { # STATUS PATTERN COMMAND...
    local output status=0
    output=$("${@:3}" 2>&1) || status=$?
    echo "$output"
    [[ $status == "$1" && $output =~ $2 ]] || fail "exited with $status; expected $1 and '$2': ${*:3}"
}

task_fields() { # TARGET FIELD
    hivemind ps "$1" -o json | python3 -c '
import json, sys
print(*sorted(str(task[sys.argv[1]]) for task in json.load(sys.stdin)["items"] if task["state"] == "running"))' "$2"
}

is_confined() { # PID
    equals 'hivemind-default (enforce)' cat "/proc/$1/attr/current" && has '^0::/hivemind/' "/proc/$1/cgroup"
}

domain() { curl -fsS --max-time 30 -H "Host: $1" "http://${2:-127.0.0.1}/"; }

package_field() { dpkg-query -W -f "\${$2}" "$1"; }

release_version() { sed -n "s/^release_version='\(.*\)'/\1/p" /srv/www/release/install.sh; }

# The command of the manual, as a user with sudo.
run_installer() { # SCRIPT_FOLDER ARGUMENT...
    runuser -u admin -- sh -c "cd && curl -fsSL $1/install.sh | sudo sh -s -- ${*:2}"
}

remember_files() { touch /root/vm/stamp; }
files_are_unchanged() { equals '' find /etc /usr /var/lib/dpkg -cnewer /root/vm/stamp; }

add_admin() {
    useradd --create-home --password '*' admin
    echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin
}

# Through the database's name, with the URL for apps.
sql() {
    # shellcheck disable=SC2016
    hivemind exec notes/client -- sh -c 'read -r url </run/secrets/url; psql "$url" -Atq -v ON_ERROR_STOP=1 -c "$0"' "$1"
}

database_status() { hivemind database info notes-db -o json | python3 -c 'import json, sys; print(json.load(sys.stdin)["status"])'; }

modern_system() {
    grep PRETTY_NAME /etc/os-release
    uname -r
    equals systemd cat /proc/1/comm
    equals cgroup2fs stat -fc %T /sys/fs/cgroup
    equals Y cat /sys/module/apparmor/parameters/enabled
    systemctl is-active apparmor
}

bare_system() {
    local program
    modern_system
    for program in swift swiftc hivemind containerd runc; do
        if command -v $program; then fail "$program is installed"; fi
    done
    equals '' find /usr /opt -iname 'libswift*'
    equals '' ip -4 route show default
    equals '' ip -6 route show default
}

serve_release() {
    mkdir -p /srv/www
    mv release foreign /srv/www/
    cat >/etc/systemd/system/release-server.service <<'END'
[Service]
ExecStart=/bin/busybox httpd -f -p 127.0.0.1:8000 -h /srv/www
[Install]
WantedBy=multi-user.target
END
    systemctl enable --now release-server
    add_admin
    eventually 60 "the release is served" curl -fsS -o /dev/null $RELEASE/SHA256SUMS
    curl -fsS -o /dev/null $FOREIGN/SHA256SUMS
}
