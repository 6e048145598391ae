// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import ClusterAdmin
internal import DaemonSupport
internal import Glibc
internal import Model
internal import Programs

/// The image of the builder's job. It has only our scripts: the job mounts all programs from its node.
enum BuilderImage {
    static let name: String = "hive.internal/builder:2"

    /// Without times and owners, so that every node gets the same digest.
    private static let assembly: String = #"""
        set -eu
        cd "$1"
        mkdir -p root/builder root/etc/docker/certs.d root/work root/cache root/run root/var
        for link in tmp var/tmp; do ln -s /work/tmp root/$link; done
        ln -s /run root/var/run
        # The daemon writes hosts.toml there, which names the mirror for all registries.
        ln -s /cache root/etc/docker/certs.d/_default
        printf %s "$2" >root/builder/main
        printf %s "$3" >root/builder/run-step
        echo root:x:0:0::/work:/bin/sh >root/etc/passwd
        echo root:x:0: >root/etc/group
        chmod -R u=rwx,go=rx,ug-s root
        tar -C root --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner -cf layer.tar .
        sum=$(sha256sum layer.tar)
        layers="{\"type\": \"layers\", \"diff_ids\": [\"sha256:${sum%% *}\"]}"
        echo "{\"architecture\": \"$4\", \"os\": \"linux\", \"config\": {}, \"rootfs\": $layers}" >config.json
        echo '[{"Config": "config.json", "Layers": ["layer.tar"]}]' >manifest.json
        tar -cf image.tar manifest.json config.json layer.tar
        """#

    /// The node's files that the job mounts, by their path in the job. Nil if a program is missing.
    static var nodeFiles: [String: String]? {
        let places: [String] = BuildDirectory.searchPath.split(separator: ":").map { "\($0)/runc" }
        let runc = places.first { access($0, X_OK) == 0 }
        guard let runc, let dockerd = ShippedArchive.path(of: "builder-dockerd"),
            let containerd = ShippedArchive.path(of: "builder-containerd")
        else { return nil }
        let folder = BuilderScript.folder
        var files = ["\(folder)/dockerd": dockerd, "\(folder)/containerd": containerd, "\(folder)/runc": runc]
        // The shell, git, libraries and the certificates of public CAs.
        let system = ["/usr", "/bin", "/sbin", "/lib", "/lib64", "/etc/ssl/certs", "/etc/pki/ca-trust"]
        for path in system where access(path, F_OK) == 0 { files[path] = path }
        return files
    }

    /// Imports the image, also if the node has one of that name, because that may be another.
    /// - Returns: its digest.
    static func assemble(_ backend: NodeBackend, _ directory: BuildDirectory) async throws -> String {
        defer { withExtendedLifetime(directory) {} }
        let arguments = [directory.path, BuilderScript.main, BuilderScript.runStep, NodePlatform.ownArchitecture]
        let start = ProgramStart(
            "/bin/sh", ["-c", assembly, "sh"] + arguments,
            environment: ["PATH": BuildDirectory.searchPath, "LC_ALL": "C"])
        if let fault = await BuildDirectory.fault(of: start) {
            throw Problem(.runtimeUnavailable, "node `\(backend.identity.name)` cannot assemble the builder: \(fault)")
        }
        let images = try await ImageLibrary(backend).importImages(archive: "\(directory.path)/image.tar", name: name) {
            $0
        }
        guard let image = images.items.first else { throw Problem(.internal, "the builder was not imported") }
        return image.digest
    }
}
