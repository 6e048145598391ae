// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Transfers

struct VolumeRestore: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Replace all files of a volume by those of a backup.",
        discussion: """
            A volume that does not exist is made, on the node that answers. What the volume
            has is replaced in one step when all files have come, and stays when they do
            not. The file may be packed with gzip or zstd.

            With --from it comes from where `volume backup --to` has put it: `latest` is
            the newest one that is there.

            Examples:
              hivemind volume restore data data.tar --stop
              hivemind volume restore data - < data.tar.gz
              hivemind volume restore data --from latest --stop
              hivemind volume restore data --from s3://backups/shop/default.data.20260102T030000Z.tar --credentials backup-keys
            """)

    @OptionGroup var volume: NameArgument
    @Argument(help: "A tar file, or - for standard input.", completion: .file())
    var file: String?
    @Option(
        help: ArgumentHelp(
            "Instead of a file: latest, or one that `volume backup ls` lists.", valueName: "backup"))
    var from: String?
    @Flag(help: "Stop the apps that use it, and start them again.")
    var stop = false
    @Flag(name: [.customShort("y"), .long], help: "Do not ask before files are replaced.")
    var yes = false
    @OptionGroup(title: "Buckets") var bucket: BucketOptions
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let name = try volume.required("volume")
        guard let file = file ?? from else {
            throw CLIError.usage(
                "from which file? none is named",
                hint: "write `hivemind volume restore \(name) FILE`, or --from latest")
        }
        guard self.file == nil || from == nil else {
            throw CLIError.usage("a file and --from are two backups", hint: "leave one of them out")
        }
        let remote = try from.map { VolumeRestoreRequest(from: $0, bucket: try bucket.access(to: $0)) }
        guard remote != nil || bucket.isEmpty && !VolumeBackupOrder.isSealed(file) else {
            throw CLIError.usage(
                "a backup in a bucket or repository is named with --from",
                hint: "hivemind volume restore \(name) --from s3://BUCKET/NAME")
        }
        let output = try global.result(namespace: scope.namespace)
        let terminal = output.terminal
        let source = file == "-" || remote != nil ? nil : terminal.absolutePath(file)
        if let source { try TarFile.check(source, as: file) }
        let client = global.client(namespace: scope.namespace)
        let made = try await client.send(VolumeAPI.put, name)
        let view = try await client.call(VolumeAPI.get, name)
        if made.status != 201, view.value.usedBytes ?? 1 > 0 {
            try terminal.confirm("replace all files of volume `\(name)`", yes: yes)
        }
        let pause = VolumePause(client: client, terminal: terminal, volume: name)
        let users = try await pause.look().running
        if !stop, let app = users.first?.text {
            throw CLIError(
                .conflict, "app `\(app)` runs with volume `\(name)`",
                hint: "add --stop, which starts it again afterwards")
        }
        let (progress, faults) = (CopyProgress(output, "copied", total: nil), CopyFaults())
        let code: Int? = try await pause.without(users) {
            if let remote {
                return try await SessionClient(client: client).work(
                    VolumeAPI.restore, on: name, remote,
                    SessionClient.Streams(output: progress.take, errorOutput: faults.add))
            }
            return try await SessionClient(client: client).run(
                .write, volume: name,
                SessionClient.Streams(
                    input: source == nil ? terminal.readInput : nil, source: source, output: { _ in },
                    errorOutput: faults.add))
        }
        _ = progress.end()
        guard let code else {
            throw CLIError(.interrupted, "the restore was broken off", hint: "the volume has what it had")
        }
        guard code == 0 else { throw faults.error(hint: "the volume has what it had") }
        try output.show(json: view.body, names: [name]) { _ in "volume `\(name)` has the files of `\(file)`\n" }
        output.next("volume info \(name)")
    }
}
