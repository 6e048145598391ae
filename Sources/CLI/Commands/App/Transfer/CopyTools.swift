// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import CommandSupport
internal import Console
internal import FoundationEssentials
internal import Model
internal import Projects

/// The root file system of the containers that copy data. It has this machine's rsync and a shell, with their libraries, so no
/// server needs rsync or a registry.
enum CopyTools {
    static let image: String = "hivemind-copy-tools:1"

    private static let script: String = #"""
        cd "$1" && mkdir -p root/bin || exit
        for name in rsync sh cat du find grep sleep sync touch xargs; do
            path=$(command -v $name) && cp -L "$path" root/bin/$name || { echo "$name is not installed"; exit 1; }
            ldd "$path"
        done >libraries || { tail -n 1 libraries; exit 1; }
        grep -o '/[^ ]*' libraries | sort -u | xargs -r cp -L --parents -t root && tar -C root --owner=0 --group=0 -cf file .
        """#

    /// - Returns: a tar archive.
    static func archive() throws -> [UInt8] {
        let work = try TemporaryFile("tools")
        defer { work.remove() }
        let (status, text): (Int32, String) = try HostCommand.output(["sh", "-c", "(\(script))", "sh", work.directory])
        guard status == 0 else {
            throw CLIError(.general, "cannot prepare the copy: \(text)", hint: "install rsync on this machine")
        }
        return try LocalFiles.real.read(work.path)
    }

    /// Imports the archive into the cluster.
    static func upload(_ archive: [UInt8], _ client: Client) async throws {
        let file = try FileSystemArchive()
        try file.take(archive)
        let changes = try ImageChanges(["ENV PATH=/bin"])
        try file.finish(.init(changes: changes, platform: .own, createdAt: Terminal.current.now()), source: "rsync")
        _ = try await ImageUpload(client: client).send(file.path, name: image, timeout: .seconds(600)) { _ in }
        withExtendedLifetime(file) {}
    }

    /// The script of an rsync that receives `/data` from `sender`, over the descriptors 3 and 4. It chooses the sender's
    /// arguments, so the sender decides nothing but the files.
    static func receiver(_ flags: String, into directory: String) -> String {
        // rsync waits for this process, so it ends with the sender's output.
        let bridge: String = #"sh -c 'shift; echo "$@" >&4; exec 5<&0; cat <&5 >&4 & exec cat <&3' sh"#
        // The timeout also makes rsync send keepalives, without which the daemon would end the request.
        return "rsync \(flags) --numeric-ids --modify-window=-1 --timeout=100 --blocking-io -e \(bridge.singleQuoted) "
            + "old:/data/ \(directory.singleQuoted)/"
    }

    static let sender: String = "read -r words && exec $words"
}
