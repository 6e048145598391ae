// SPDX-License-Identifier: Apache-2.0

/// The program in the builder's image. The daemon runs its steps in the job's container, one session each.
enum BuilderScript {
    static let path: String = "/bin/builder"
    /// The job's exit code when the disk of its node is nearly full.
    static let diskFull: Int = 75

    static let text: String = #"""
        #!/bin/sh
        set -eu
        export PATH=/bin HOME=/work TMPDIR=/work/tmp XDG_RUNTIME_DIR=/work/run
        export GIT_ALLOW_PROTOCOL=http:https:git GIT_TERMINAL_PROMPT=0
        # The node's IDs that the build's users and groups map to. Neither systemd nor the runner assigns them.
        first=1912602624 count=218103808
        control=/dev/shm
        free_kilobytes() { echo $(($(stat -f -c '%a * %S' "$1") / 1024)); }
        store() { buildah --root "$cache/$driver" --runroot /work/run/storage --storage-driver "$driver" "$@"; }
        # A mount point of the storage driver may stay.
        empty_cache() { rm -rf "$cache"/* || true; }
        trim() {
            size=$(du -skx "$cache" | { read -r size _ && echo "$size"; })
            if [ "$size" -gt 10485760 ] || [ "$size" -gt $(($(free_kilobytes "$cache") / 4)) ]; then
                empty_cache
            fi
        }
        config_name() {
            name=$(tar -xOf /work/image.tar manifest.json) && name=${name#*'"Config"'*'"'} && echo "${name%%'"'*}"
        }
        step=$1
        shift

        case $step in
        wait)
            # The job's first process. It exits when the daemon has sent no heartbeat for 30 seconds.
            exec 8</cache
            if flock -n 8; then echo /cache; else echo /work/cache; fi >$control/cache
            echo "the log of this build goes to the client or the git source that started it"
            idle=0 reserve=$(($(stat -f -c '%b * %S' /work) / 10240))
            [ $reserve -lt 524288 ] || reserve=524288
            until [ -s $control/exit ]; do
                sleep 0.25
                idle=$((idle + 1))
                [ $((idle % 4)) != 0 ] || [ "$(free_kilobytes /work)" -ge $reserve ] || exit \#(diskFull)
                if [ -e $control/beat ]; then rm $control/beat && idle=0; fi
                [ $idle -lt 120 ] || { echo "the node that started the build has stopped responding"; exit 1; }
            done
            exit "$(cat $control/exit)" ;;
        beat) : >$control/beat && exit ;;
        finish) echo "$1" >$control/exit && exit ;;
        enter)
            # The only step that starts as the node's root. It reads nothing that the build can write.
            chown $first:$first /work /cache
            unshare --user sleep 0 || { echo "the kernel of the node does not allow user namespaces" >&2; exit 1; }
            unshare --user sleep 30 </dev/null >/dev/null &
            while [ "$(readlink /proc/$!/ns/user)" = "$(readlink /proc/self/ns/user)" ]; do sleep 0.01; done
            for map in uid_map gid_map; do echo "0 $first $count" >/proc/$!/$map; done
            exec 9</proc/$!/ns/user
            kill $!
            exec nsenter --user=/proc/self/fd/9 unshare --mount "$0" "$@" ;;
        esac

        exec 9<&-
        umask 022
        export _CONTAINERS_USERNS_CONFIGURED=done _CONTAINERS_ROOTLESS_UID=$first BUILDAH_NOPIVOT=true
        until [ -s $control/cache ]; do sleep 0.05; done
        cache=$(cat $control/cache) driver=overlay
        [ ! -e /work/vfs ] || driver=vfs

        case $step in
        start)
            mkdir -p /work/tmp /work/run "$cache"
            trim
            # Kernels before 5.11 and some file systems cannot mount an overlay in a user namespace.
            store images >/dev/null 2>&1 || { : >/work/vfs && driver=vfs; }
            # A killed build leaves its working containers.
            store rm --all >/dev/null 2>&1 || empty_cache
            # Buildah keeps the directories of `RUN --mount=type=cache` here.
            mkdir -p "$cache/mounts"
            ln -s "$cache/mounts" /work/tmp/buildah-cache-$first ;;
        unpack) mkdir "$1" && tar -x -C "$1" --no-same-owner ;;
        clone)
            command -v git >/dev/null || { echo "git is not installed on the node" >&2; exit 1; }
            git init -q "$1" 2>/dev/null
            cd "$1"
            git remote add -- origin "$2"
            git fetch -q --depth 1 -- origin "$3" 2>/dev/null || git fetch -q -- origin "$3"
            git checkout -q FETCH_HEAD
            # `git submodule` is a script that needs many more programs.
            [ ! -e .gitmodules ] || git submodule--helper update --quiet --init --recursive
            rm -rf .git ;;
        read) [ -f "$1" ] && cat "$1" ;;
        file) cat >"/work/$1" ;;
        receive)
            # Prints the image's config. The next step can replace it.
            cat >/work/image.tar
            tar -xOf /work/image.tar "$(config_name)" ;;
        load)
            cat >/work/config
            if [ -s /work/config ]; then
                mkdir /work/image && tar -xf /work/image.tar -C /work/image --no-same-owner
                cat /work/config >"/work/image/$(config_name)"
                tar -cf /work/image.tar -C /work/image . && rm -r /work/image
            fi
            id=$(store pull --quiet docker-archive:/work/image.tar)
            rm /work/image.tar
            store tag "$id" "$1" ;;
        use) store tag "$1" "${2:-$1}" ;;
        build)
            # The OCI format has no HEALTHCHECK, SHELL or ONBUILD.
            store --cgroup-manager cgroupfs build --isolation rootless --runtime /bin/runc \
                --layers --force-rm --format docker --file /work/Dockerfile --tag localhost/result "$@" >&2 ;;
        save)
            store push --quiet localhost/result docker-archive:/work/image.tar
            trim
            cat /work/image.tar ;;
        esac

        """#
}
