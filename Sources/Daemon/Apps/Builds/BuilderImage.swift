// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import ClusterAdmin
internal import DaemonSupport
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs
internal import Store

/// Assembles the image with Buildah from this node's files. Other nodes fetch it like any imported image.
actor BuilderImage {
    static let name: String = "hive.internal/builder:1"
    static let architecture: String = NodePlatform.ownArchitecture

    /// The Buildah that `packaging/builder` downloads.
    static var pinned: String? { ShippedArchive.path(of: "builder.tar.gz") }

    /// Whether the system has a Buildah, which is used without the pinned one.
    static var hasOwn: Bool {
        BuildDirectory.searchPath.split(separator: ":").contains { access("\($0)/buildah", X_OK) == 0 }
    }

    /// Without times and owners, so that the same packages give the same digest.
    private static let assembly: String = #"""
        set -eu
        cd "$1"
        mkdir -p root/bin root/etc/containers root/etc/ssl/certs root/work root/cache root/run root/var
        for link in tmp var/tmp var/lib; do ln -s /work/tmp root/$link; done
        programs='runc sh cat chown du flock ln mkdir nsenter readlink rm sleep stat tar unshare'
        [ -n "$4" ] || programs="buildah $programs"
        # For contexts and `ADD` instructions that name a repository.
        if helper=$(git --exec-path 2>/dev/null)/git-remote-http && [ -x "$helper" ]; then
            programs="git $programs"
            cp -L "$helper" root/bin
            ln -s git-remote-http root/bin/git-remote-https
        fi
        for name in $programs; do
            path=$(command -v $name) || { echo "$name is not installed"; exit 1; }
            cp -L "$path" root/bin/$name
        done
        for library in $(ldd root/bin/* 2>/dev/null | grep -o '[[:space:]]/[^ ]*' | sort -u); do
            cp -L --parents "$library" root
        done
        if [ -n "$4" ]; then
            mkdir -p root/opt/builder
            tar -xzf "$4" -C root/opt/builder
            mv root/opt/builder/bin/buildah root/bin
        fi
        bundle=etc/ssl/certs/ca-certificates.crt
        [ ! -e /$bundle ] || cp -L /$bundle root/$bundle
        printf %s "$2" >root/bin/builder
        echo root:x:0:0::/work:/bin/sh >root/etc/passwd
        echo root:x:0: >root/etc/group
        # As in Docker, a short name means Docker Hub.
        echo 'unqualified-search-registries = ["docker.io"]' >root/etc/containers/registries.conf
        echo '{"default": [{"type": "insecureAcceptAnything"}]}' >root/etc/containers/policy.json
        # Newer versions of Buildah require this program, but run it only to create a network.
        mkdir -p root/usr/lib/podman
        printf '#!/bin/sh\necho "a build can use only the network of its job" >&2\nexit 1\n' >root/usr/lib/podman/netavark
        chmod -R u=rwx,go=rx,ug-s root
        tar -C root --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner -cf layer.tar .
        sum=$(sha256sum layer.tar)
        layers="{\"type\": \"layers\", \"diff_ids\": [\"sha256:${sum%% *}\"]}"
        echo "{\"architecture\": \"$3\", \"os\": \"linux\", \"config\": {}, \"rootfs\": $layers}" >config.json
        echo '[{"Config": "config.json", "Layers": ["layer.tar"]}]' >manifest.json
        tar -cf image.tar manifest.json config.json layer.tar
        """#

    /// Jobs use only what this process has assembled, because a limited token may import any image under `name`.
    private var digest: String?
    private var running: Task<String, any Error>?

    /// - Returns: the image's digest.
    func ensure(_ backend: NodeBackend, _ configuration: DaemonConfiguration) async throws -> String {
        if let digest, try await backend.effects.runtime.held(image: Self.name)?.digest == digest { return digest }
        if let running { return try await running.value }
        // Concurrent builds share one run, which a cancelled build does not interrupt.
        let task: Task<String, any Error> = StateMachine.$readerShare.withValue(nil) {
            Task { try await Self.assemble(backend, try BuildDirectory(configuration)) }
        }
        running = task
        defer { running = nil }
        let assembled: String = try await task.value
        digest = assembled
        return assembled
    }

    private static func assemble(_ backend: NodeBackend, _ directory: BuildDirectory) async throws -> String {
        defer { withExtendedLifetime(directory) {} }
        let start: ProgramStart = ProgramStart(
            "/bin/sh", ["-c", assembly, "sh", directory.path, BuilderScript.text, architecture, pinned ?? ""],
            environment: ["PATH": BuildDirectory.searchPath, "LC_ALL": "C"])
        if let fault = await BuildDirectory.fault(of: start) {
            throw Problem(
                .conflict, "node `\(backend.identity.name)` cannot assemble the image builder: \(fault)",
                hint: "install Hivemind's package on every node; in a checkout, run: scripts/setup builder")
        }
        let images: [ImageSummary] = try await ImageLibrary(backend).importImages(
            archive: "\(directory.path)/image.tar", name: name
        ) {
            $0
        }.items
        guard let image = images.first else { throw Problem(.internal, "the image builder was not imported") }
        return image.digest
    }
}
