#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Installs or upgrades hops from this directory. It does not change any store.
#   ./install.sh [--uninstall]
#   PREFIX=DIR       installation prefix (default /usr/local); a prefix such as ~/.local needs no root
#   DESTDIR=DIR      staging directory for a package
set -eu
umask 022
fail() {
    echo "error: $1" >&2
    echo "hint: $2" >&2
    exit 1
}
prefix=${PREFIX:-/usr/local}
case $prefix in /*) ;; *) fail "PREFIX \`$prefix\` is not an absolute path" "for example PREFIX=/usr/local" ;; esac
prefix=$(realpath -ms "${DESTDIR:-}$prefix")
cd "$(dirname "$0")"
[ -x lib/hivemind-hops/hops ] || fail "the programs are missing from the directory of install.sh" "extract the whole archive"

case $* in
'') ;;
--uninstall)
    lib/hivemind-hops/link remove "$prefix/bin"
    rm -rf "$prefix/bin/hivemind-hops" "$prefix/lib/hivemind-hops" "$prefix/share/doc/hivemind-hops" \
        "$prefix/share/man/man1/hivemind-hops.1.gz"
    echo "removed hops from $prefix"
    exit
    ;;
*) fail "unknown argument \`$*\`" "run ./install.sh or ./install.sh --uninstall" ;;
esac

version=$(lib/hivemind-hops/hops --version) || fail "hops does not run on this system" "install libsqlite3 and libstdc++, or build hops here"
# All files are copied before any replaces an old one, which may be running.
files=$(find lib share -type f)
trap 'for file in $files; do rm -f "$prefix/$file.new"; done' EXIT
for file in $files; do
    mode=644
    [ ! -x "$file" ] || mode=755
    install -D -m $mode "$file" "$prefix/$file.new" || fail "cannot write \`$prefix/$file\`" "use sudo, free some disk space, or set another PREFIX"
done
for file in $files; do mv "$prefix/$file.new" "$prefix/$file"; done
mkdir -p "$prefix/bin"
ln -sfn ../lib/hivemind-hops/hops "$prefix/bin/hivemind-hops"
lib/hivemind-hops/link add "$prefix/bin"
echo "installed: $version in $prefix"
