// SPDX-License-Identifier: Apache-2.0

/// The programs in the builder's image.
enum BuilderScript {
    /// Has these scripts, and the node's `dockerd`, `containerd` and `runc`.
    static let folder: String = "/builder"
    /// The job's exit code when the disk of its node is nearly full.
    static let diskFull: Int = 75

    // Paths in the cache.
    static let socket: String = "builder.sock"
    static let heartbeat: String = "beat"
    /// Exists if the last builder was killed.
    static let interrupted: String = "interrupted"
    static let blobs: String = "buildkit/containerd/io.containerd.content.v1.content/blobs/sha256"

    /// The job's first process.
    static let main: String = #"""
        #!/bin/sh
        set -eu
        export PATH=/builder:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/work
        fail() { echo "$1" >&2 && exit 1; }

        if [ "${1:-}" != inside ]; then
            # Only this part is the node's root. It reads nothing that a build can write.
            # The node's IDs that the build's users and groups map to. Neither systemd nor the runner assigns them.
            # Company directories assign large IDs, which map to the node's IDs from 2^31 on.
            first=1912602624 count=218103808
            exec 8</cache
            flock -w 30 8 || fail "another builder still uses the cache"
            chown $first:$first /work /cache
            unshare --user sleep 0 || fail "the kernel of the node does not allow user namespaces"
            unshare --user sleep 30 </dev/null >/dev/null 8<&- &
            while [ "$(readlink /proc/$!/ns/user)" = "$(readlink /proc/self/ns/user)" ]; do sleep 0.005; done
            for map in uid_map gid_map; do
                # The kernel takes a map in one write.
                printf '%s\n' "0 $first $count" "$count 2147483648 1929379840" "4294901760 4076863488 65535" |
                    dd of=/proc/$!/$map bs=4096 iflag=fullblock status=none
            done
            exec 9</proc/$!/ns/user
            kill $!
            exec nsenter --user=/proc/self/fd/9 unshare --mount "$0" inside
        fi

        exec 9<&-
        umask 022
        mount -t tmpfs tmpfs /run
        cd /cache
        # An old cache may have the files of Buildah.
        rm -rf overlay vfs mounts || true
        read -r boot </proc/sys/kernel/random/boot_id
        if [ -e running ]; then
            # After a power loss, the layers may lack data.
            [ "$(cat running)" = "$boot" ] || rm -rf buildkit
            : >\#(interrupted)
        fi
        echo "$boot" >running
        mkdir -p buildkit /work/tmp /work/lower /work/upper /work/scratch /work/merged
        # Kernels before 5.11 and some file systems cannot mount an overlay in a user namespace.
        snapshotter=overlayfs layers=lowerdir=/work/lower,upperdir=/work/upper,workdir=/work/scratch
        mount -t overlay -o "userxattr,$layers" overlay /work/merged 2>/dev/null || snapshotter=native

        cat >/work/containerd.toml <<END
        version = 3
        disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.cri.v1.images", "io.containerd.cri.v1.runtime"]
        END
        # Their warnings would show the steps of builds to all readers of the job's log.
        containerd --config /work/containerd.toml --root /cache/buildkit/containerd --log-level fatal 8<&- &
        containerd=$!
        until [ -S /run/containerd/containerd.sock ]; do kill -0 $containerd && sleep 0.005 || exit 1; done
        DOCKER_BUILDKIT_RUNC_COMMAND=/builder/run-step GIT_TERMINAL_PROMPT=0 dockerd --config-file /cache/daemon.json \
            --containerd /run/containerd/containerd.sock --feature containerd-snapshotter --storage-driver $snapshotter \
            --data-root /cache/buildkit/docker --host unix:///cache/\#(socket) --group root --log-level fatal \
            --bridge=none --iptables=false --ip6tables=false --ip-forward=false --ip-masq=false --userland-proxy=false 8<&- &
        dockerd=$!
        echo "the log of each build goes to the client or the git source that started it"

        silent=0 reserve=$(($(stat -f -c '%b * %S' .) / 10))
        [ $reserve -lt 536870912 ] || reserve=536870912
        until [ -e stop ]; do
            sleep 0.25
            for program in $dockerd $containerd; do kill -0 $program 2>/dev/null || { wait $program; exit 1; }; done
            silent=$((silent + 1))
            [ $((silent % 4)) != 0 ] || [ $(($(stat -f -c '%a * %S' .))) -ge $reserve ] || exit \#(diskFull)
            if [ -e \#(heartbeat) ]; then rm -f \#(heartbeat) && silent=0; fi
            [ $silent -lt 120 ] || break
        done
        rm running

        """#

    /// BuildKit starts each step through this. Without a cgroup of its own, the step stays within the job's limits.
    /// A user namespace cannot mount a new /sys for the job's network, so the step gets the job's.
    static let runStep: String = #"""
        #!/bin/sh
        for word; do
            shift
            # The job's seccomp profile denies keyrings and pivot_root.
            [ "$word" != --bundle ] || set -- "$@" --no-new-keyring --no-pivot
            [ "${previous:-}" != --bundle ] || sed -i -e 's/"cgroupsPath":"[^"]*",\?//' \
                -e 's|,{"destination":"/sys/fs/cgroup","type":"cgroup"[^}]*}||' \
                -e 's|"type":"sysfs","source":"sysfs","options":\[|"type":"bind","source":"/sys","options":["rbind",|' \
                "$word/config.json"
            set -- "$@" "$word"
            previous=$word
        done
        exec runc --rootless=true "$@"

        """#
}
