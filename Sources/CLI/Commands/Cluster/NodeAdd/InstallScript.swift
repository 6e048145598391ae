// SPDX-License-Identifier: Apache-2.0
/// The part of `NodeInstaller` that runs on the machine, as root. Its arguments contain no secret.
enum InstallScript {
    static let text: String = [prepare, unpack, start].joined(separator: "\n")
    /// Held until the installation is kept or undone.
    static let lock: String = "/run/hivemind-node-add.lock"

    private static let prepare: String = #"""
        socket=$1 data=$2 program=$3 kind=$4 name=$5
        prefix=/usr/local defaults=/etc/default/hivemind log=/var/log/hivemind.log
        work= installed= named= pid= started= kept= fresh=
        export DEBIAN_FRONTEND=noninteractive
        umask 022
        cd /
        exec 9>\#(lock)
        if command -v flock >/dev/null; then
            flock -w 120 9 || fail 1 'another installation is running' 'wait until it ends, then try again'
        fi
        [ -e "$data" ] || fresh=1

        # A daemon that exits leaves its containerd and DNS server running.
        leftovers() {
            for file in $(grep -lsx -e hivemindd -e containerd /proc/[0-9]*/comm); do
                process=${file%/comm}
                [ "$process/ns/mnt" -ef /proc/self/ns/mnt ] && grep -qsaF "$data" "$process/cmdline" && echo "${process##*/}"
            done
        }
        undo() {
            [ -z "$started" ] || systemctl stop hivemind
            [ -z "$pid" ] || { kill "$pid" && wait "$pid"; }
            [ -z "$named" ] || { sed -i '$d' $defaults; [ -s $defaults ] || rm -f $defaults; }
            case $installed in
            deb)
                # This answer lets the purge delete the data directory, which is new.
                [ -z "$fresh" ] || echo 'hivemind hivemind/purge-data boolean true' | debconf-set-selections
                if [ -n "$fresh" ]; then dpkg --purge hivemind; else dpkg --remove hivemind; fi ;;
            files)
                if [ -n "$pid$started" ] && [ -f $prefix/lib/hivemind/uninstall ]; then
                    sh $prefix/lib/hivemind/uninstall --data-dir "$data" --keep-data
                elif [ -n "$pid" ] && [ -n "$fresh" ]; then
                    for process in $(leftovers); do kill -s KILL "$process"; done
                fi
                [ -z "$started" ] || systemctl disable --now hivemind hivemind-containers
                while read -r file; do rm -f "$prefix/$file"; done <"$work/list"
                [ "$(readlink $prefix/bin/mllm)" != hivemind ] || rm $prefix/bin/mllm
                rmdir $prefix/lib/hivemind
                [ -z "$started" ] || systemctl daemon-reload
                [ -z "$fresh" ] || rm -rf --one-file-system "$data" $log
                ;;
            esac
        }
        finish() {
            trap '' HUP PIPE INT TERM
            [ -n "$kept" ] || undo </dev/null >/dev/null 2>&1
            [ -z "$work" ] || rm -rf "$work"
            [ -n "$kept" ] || say undone
        }
        trap finish EXIT
        trap 'exit 1' HUP PIPE INT TERM
        """#

    private static let unpack: String = #"""
        if [ "$kind" != none ]; then
            [ ! -e $prefix/bin/hivemind ] && [ ! -e /usr/bin/hivemind ] ||
                fail 1 'Hivemind was installed in the meantime' 'run the command again'
            work=$(mktemp -d $prefix/.hivemind-XXXXXX) && chmod 755 "$work" && mkdir "$work/tree" ||
                fail 1 "cannot write to $prefix" 'make it writable, or install Hivemind by hand'
            tree=$work/tree
        fi
        while say next && read -r file size mode || exit 1; [ "$file" != end ]; do
            mkdir -p "$(dirname "$tree/$file")" && head -c "$size" >"$tree/$file" && chmod "$mode" "$tree/$file" &&
                [ "$(wc -c <"$tree/$file")" -eq "$size" ] || fail 1 "cannot store $file in $prefix" 'free up disk space'
        done
        # No other program may read what the CLI sends.
        exec 8<&0 </dev/null
        other='pass the .deb or .tar.gz file of `make package` for this machine, not the client package'
        case $kind in
        deb)
            command -v apt-get >/dev/null || fail 1 'cannot install a .deb file without apt-get' 'pass the .tar.gz package'
            mv "$tree/package" "$work/hivemind.deb"
            [ "$(dpkg-deb -f "$work/hivemind.deb" Package)" = hivemind ] || fail 1 'this is not the node package' "$other"
            wanted=$(dpkg-deb -f "$work/hivemind.deb" Architecture) own=$(dpkg --print-architecture)
            [ "$wanted" = "$own" ] || fail 1 "the package is for the architecture $wanted, but the machine is $own" "$other"
            # It rejects a system that Hivemind cannot run on.
            ! dpkg-deb --info "$work/hivemind.deb" preinst >"$work/preinst" 2>/dev/null || sh "$work/preinst" install || exit 1
            ;;
        archive)
            mv "$tree/package" "$work/package"
            tar -xzf "$work/package" -C "$tree" --strip-components=1 --no-same-owner --no-same-permissions ||
                fail 1 'cannot unpack the package' 'copy the package again, and check the free disk space'
            [ -f "$tree/bin/hivemind" ] && [ -f "$tree/bin/hivemindd" ] || fail 1 'this is not the node package' "$other"
            ;;
        esac
        if [ "$kind" = archive ] || [ "$kind" = files ]; then
            [ ! -f "$tree/lib/hivemind/check" ] || sh "$tree/lib/hivemind/check" || exit 1
            "$tree/bin/hivemindd" --version >/dev/null || fail 1 'the programs do not run on this machine' \
                'pass the .deb package, which installs its dependencies, or install libnl3, libnftables, libseccomp and libsqlite3'
        fi
        say checked
        read -r answer <&8
        [ "$answer" = start ] || exit 1
        """#

    private static let start: String = #"""
        if [ -n "$name" ]; then
            mkdir -p /etc/default
            [ -z "$(tail -c 1 $defaults 2>/dev/null)" ] || echo >>$defaults
            echo "HIVEMIND_NODE_NAME=$name" >>$defaults && named=1
        fi
        case $kind in
        deb)
            installed=deb program=/usr/bin/hivemind
            # Its output goes to a file, so that a lost connection cannot stop dpkg halfway.
            apt() {
                LC_ALL=C apt-get -qy -o DPkg::Lock::Timeout=600 --no-remove --no-install-recommends "$@" >"$work/apt" 2>&1 9>&- 8<&-
            }
            # A new server has no package lists, or outdated ones, and cloud-init may be holding their lock.
            for _ in $(seq 100); do ! apt update && grep -q 'Could not get lock' "$work/apt" && sleep 3 || break; done
            # Routes need what the package recommends, and cloud images turn that off.
            added=
            for other in $(dpkg-deb -f "$work/hivemind.deb" Recommends | tr -d ,); do
                LC_ALL=C apt-cache policy "$other" | tr -d '\n' | grep -q 'Installed: (none) *Candidate: [0-9]' && added="$added $other"
            done
            if ! apt install "$work/hivemind.deb" $added; then
                tail -n 8 "$work/apt" >&2
                fail 1 'cannot install the package' 'correct the cause in the output of apt-get'
            fi
            [ -z "$added" ] || apt-mark auto $added >/dev/null
            ;;
        archive | files)
            program=$prefix/bin/hivemind
            mkdir -p "$tree/lib/hivemind" && : >"$tree/lib/hivemind/files"
            (cd "$tree" && find bin lib share -type f 2>/dev/null) | LC_ALL=C sort -r | tee "$work/list" >"$tree/lib/hivemind/files"
            installed=files
            while read -r file; do
                case $file in *.service) sed -i "s|^\(Exec[A-Za-z]*=\).*/hivemind\"\{0,1\} |\1$program |" "$tree/$file" ;; esac
                mkdir -p "$prefix/${file%/*}" && mv -f "$tree/$file" "$prefix/$file" ||
                    fail 1 "cannot write $prefix/$file" 'free up disk space'
            done <"$work/list"
            [ -e $prefix/bin/mllm ] || ln -s hivemind $prefix/bin/mllm
            ;;
        esac
        if [ -d /run/systemd/system ] && systemctl daemon-reload && systemctl cat hivemind >/dev/null 2>&1; then
            how=service
            [ -z "$installed" ] && systemctl -q is-active hivemind || started=1
            [ -z "$installed" ] || systemctl -q enable hivemind
            if ! systemctl start hivemind; then
                journalctl -u hivemind -p warning -n 6 -o cat --no-pager >&2
                fail 1 'the daemon failed to start' 'correct the cause above, then run the command again'
            fi
        else
            how=background
            setsid "$program" daemon --data-dir "$data" --socket "$socket" ${name:+--node-name "$name"} >>$log 2>&1 8<&- 9>&- &
            pid=$!
        fi
        deadline=$(($(date +%s) + 120))
        until "$program" status --socket "$socket" >/dev/null 2>&1; do
            if [ "$(date +%s)" -gt $deadline ] || { [ -n "$pid" ] && ! kill -0 "$pid" 2>/dev/null; }; then
                [ -z "$pid" ] || tail -n 6 $log >&2
                fail 1 "the daemon failed to start: it does not answer on $socket" 'correct the cause, then run the command again'
            fi
            sleep 0.2
        done
        say $how
        read -r answer <&8
        [ "$answer" = keep ] || exit 1
        kept=1
        [ $how != service ] || systemctl -q enable hivemind
        [ -z "$work" ] || rm -rf "$work"
        say kept
        """#
}
