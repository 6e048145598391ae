#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Installs Hivemind from this directory and starts it. Also upgrades an older version; apps keep running.
#   sudo ./install.sh                                  starts a standalone node
#   sudo HIVEMIND_JOIN=TOKEN ./install.sh              joins the token's cluster and waits until the node is ready
#   HIVEMIND_ADVERTISE=ADDRESS                         address at which other nodes reach this machine
#   HIVEMIND_NO_ENCRYPT=1                              joins an unencrypted cluster on public addresses
#   PREFIX=DIR                                         installation prefix (default /usr/local)
# Exit codes: 0 success, 1 missing or invalid input, 2 unsupported system, 3 the container runtime is missing, 4 the
# daemon cannot start or join.
set -eu
cd "$(dirname "$0")"
# Everybody is to read and run it, whatever root keeps to itself.
umask 022
prefix=${PREFIX:-/usr/local}
fail() { # CODE MESSAGE HINT
    echo "error: $2" >&2
    echo "hint: $3" >&2
    exit "$1"
}
[ "$(id -u)" = 0 ] || fail 1 "only root can install and run a node" "run the command with sudo"
case $prefix in /*) ;; *) fail 1 "PREFIX \`$prefix\` is not an absolute path" "for example PREFIX=/usr/local" ;; esac
# systemd starts no program with quotes in its path, and gives the others a meaning; so does sed.
case $prefix in
*[\"\'\\%\$\&\|]*) fail 1 "PREFIX must not contain \" ' % \$ & | or a backslash" "for example PREFIX=/usr/local" ;;
esac
prefix=$(echo "$prefix" | sed 's|//*|/|g; s|/$||')
[ -x bin/hivemind ] && [ -x bin/hivemindd ] && [ -x lib/hivemind/check ] || fail 1 "the programs are missing from the directory of install.sh" "extract the whole archive"
# dpkg also knows a package that it has refused. One that is only removed counts: its purge would end this node.
case $(dpkg-query -W -f '${db:Status-Status}' hivemind 2>/dev/null || true) in
'' | not-installed) ;;
*)
    fail 1 "Hivemind is installed as a Debian package, or was removed and not purged" \
        "install the newer package, or first run apt-get purge hivemind, which asks whether to delete the data"
    ;;
esac

status=0
lib/hivemind/check || status=$?
[ $status = 0 ] || exit $status
missing=$(ldd bin/* | sed -n 's/^[[:space:]]*\(.*\) => not found$/\1/p' | sort -u | tr '\n' ' ')
[ -z "$missing" ] || fail 2 "libraries are missing: $missing" \
    "install them: libnl3 (with route and nf), libnftables, libseccomp, libsqlite3, libcurl"

started=$prefix/bin/hivemind
case $started in *' '*) started=\"$started\" ;; esac
# Each file comes in one step into the place of the old one, which may be running.
# bin/hivemind comes last: it starts bin/hivemindd, which an older version does not have.
find bin lib share -type f | LC_ALL=C sort -r | while read -r file; do
    # Not the modes that the archive was unpacked with.
    mode=644
    [ ! -x "$file" ] || mode=755
    if ! { mkdir -p "$prefix/${file%/*}" && install -m $mode "$file" "$prefix/$file.new"; }; then
        rm -f "$prefix/$file.new"
        fail 1 "cannot write \`$prefix/$file\`" "free up disk space, or set another PREFIX"
    fi
    case $file in *.service) sed -i "s|=/usr/local/bin/hivemind|=$started|" "$prefix/$file.new" ;; esac
    mv "$prefix/$file.new" "$prefix/$file"
done
# A program of that name that is there already stays.
[ -e "$prefix/bin/mllm" ] || [ -L "$prefix/bin/mllm" ] || ln -s hivemind "$prefix/bin/mllm"
echo "installed: $("$prefix/bin/hivemind" --version) in $prefix"

if [ ! -d /run/systemd/system ]; then
    echo "systemd is not running; start the node with: $prefix/bin/hivemind daemon"
    [ -z "${HIVEMIND_JOIN:-}" ] || fail 4 "cannot join the cluster: the daemon is not running" "start the daemon, then run: hivemind cluster join TOKEN"
    exit 0
fi
units=$prefix/lib/systemd/system
# Elsewhere systemd does not look for units.
if [ "$prefix" != /usr/local ] && [ "$prefix" != /usr ]; then
    systemctl link -q "$units/hivemind.service" "$units/hivemind-containers.service" ||
        fail 4 "cannot register the service with systemd" "remove the existing service of the same name from /etc/systemd/system, then install again"
fi
systemctl daemon-reload
systemctl enable -q hivemind || fail 4 "cannot enable the hivemind service" "systemctl status hivemind"
PATH=$prefix/bin:$PATH "$prefix/lib/hivemind/start" || exit 4
