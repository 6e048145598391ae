// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Glibc
internal import Model

struct VolumeBackup: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Back up a volume, once or on a schedule.",
        discussion: """
            Works for a volume on any node, and preserves owners, modes and links. By
            default, the backup is a tar file on this machine.

            The backup has all files as of one instant. Running apps are frozen while the
            node copies the files that they are writing. If that is not possible, the
            backup fails; --no-freeze then reads the files as they are.

            With --to, the volume's node writes the backup to one of its directories, to a
            bucket (s3://BUCKET/PREFIX) or to a restic repository (restic: followed by the
            repository's location in restic's syntax). With --schedule, the node does this
            regularly, even when the cluster has no leader, and an alert fires if a backup
            fails or is overdue. A volume has one schedule per target;
            `--off --to TARGET` removes it.

            `backup ls NAME` lists the backups. --test restores the latest or the specified
            backup to a temporary location next to the volume, verifies the files and
            deletes them. --test-schedule does this regularly, and an alert fires if it
            fails.

            The backups of deleted or replaced data never expire. `backup ls NAME` shows
            their data IDs, and --delete-data ID deletes them from all targets.

            Examples:
              hivemind volume backup data --stop
              hivemind volume backup data - | gzip > data.tar.gz
              hivemind volume backup data - | hivemind volume restore copy -
              hivemind volume backup data --schedule "0 3 * * *" --to /mnt/backup
              hivemind volume backup db --schedule @daily --to /mnt/backup --before 'pg_dump -U postgres shop >/data/shop.sql'
              hivemind volume backup data --to s3://backups/shop --credentials backup-keys --endpoint https://minio.example:9000
              hivemind volume backup data --to restic:sftp:me@nas:/srv/restic --credentials restic-key --init
              hivemind volume backup ls data
              hivemind volume backup data --test
              hivemind volume backup data --schedule @daily --to /mnt/backup --test-schedule @weekly
              hivemind volume backup data --off --to /mnt/backup
              hivemind volume backup data --off
            """)

    @OptionGroup var volume: NameArgument
    @Argument(help: "File to write, or - for standard output (default: NAME.tar).", completion: .file())
    var file: String?
    @Flag(help: "Stop the volume's apps during the backup, then start them again.")
    var stop = false
    @Flag(
        inversion: .prefixedNo,
        help: "Freeze running apps briefly for a consistent copy (default: --freeze).")
    var freeze: Bool?
    @Flag(help: "Overwrite the file if it exists.")
    var force = false
    @Flag(help: "Test a backup by restoring it to a temporary location.")
    var test = false
    @Option("Delete all backups of deleted or replaced data.", valueName: "id") var deleteData: String?
    @Flag(name: .yes, help: "Delete them without asking for confirmation.")
    var yes = false
    @OptionGroup(title: "Targets and schedules") var regular: RegularBackup
    @OptionGroup(title: "Buckets") var bucket: BucketOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let given = try volume.required("volume")
        let output: Output = try global.result(scope)
        let client: Client = global.client(scope).withoutVersionCheck
        let name = try await VolumeName.resolve(given, client, output.terminal)
        if let deleteData { return try await delete(deleteData, of: name, client, output) }
        if test { return try await prove(name, client, output) }
        if let request = try regular.request(bucket, freeze: freeze) {
            if case .once(let order) = request {
                guard self.file == nil, !force else {
                    throw CLIError.usage(
                        "cannot use --to with a file name or --force, which are for a backup to this machine",
                        hint: "use only one of them")
                }
                return try await BackupNow(volume: name, client: client, output: output).make(order, stops: stop)
            }
            guard self.file == nil, !stop, !force else {
                throw CLIError.usage(
                    "cannot use --schedule with a file name, --stop or --force",
                    hint: "remove them, or remove --schedule for a one-time backup")
            }
            return try await RegularBackup.send(request, volume: name, client, output)
        }
        if name == "ls", let listed = self.file, !stop, !force {
            // A volume may have that name, and was backed up so before there were lists.
            if try await VolumeName.view(name, client) == nil {
                let listed = try await VolumeName.resolve(listed, client, output.terminal)
                return try await RegularBackup.show(volume: listed, client, output)
            }
        }
        let file = file ?? "\(name).tar"
        guard !VolumeBackupOrder.isSealed(file) else {
            throw CLIError.usage(
                "use --to to back up to a bucket or repository",
                hint: "hivemind volume backup \(name) --to \(file.printable)\(scope.flag)")
        }
        let terminal = output.terminal
        guard file != "-" || !terminal.isOutputTTY else {
            throw CLIError.usage(
                "cannot write a tar stream to a terminal", hint: "specify a file, or redirect the output")
        }
        guard file == "-" || terminal.laptopPath == nil else {
            throw CLIError.usage(
                "through the launcher, a backup goes to standard output",
                hint: "hivemind volume backup \(name) -\(scope.flag) > \(name).tar")
        }
        let path = terminal.absolutePath(file)
        guard force || file == "-" || access(path, F_OK) != 0 else { throw CLIError.fileExists(path) }
        let pause = VolumePause(client: client, terminal: terminal, volume: name, stops: stop)
        let users = try await pause.look().running
        let done: Copied? = try await pause.without(stop ? users : []) { [freeze, stop] in
            try await Self.copy(name, file, freeze: freeze, stop: stop, client, terminal)
        }
        guard let done else {
            throw CLIError(
                .interrupted, "the backup was interrupted", hint: "no file was created; run the command again")
        }
        for note in BackupNow.notes(done.consistency, writer: stop ? nil : users.first?.text) { terminal.note(note) }
        if file != "-" {
            terminal.note("backed up \(Format.bytes(done.bytes)) to `\(file)`")
            output.next("volume restore NAME \(file)")
        }
    }

    private func prove(_ name: String, _ client: Client, _ output: Output) async throws {
        guard regular.isEmpty, !stop, !force, freeze == nil else {
            throw CLIError.usage(
                "--test does not create a backup; it accepts only a backup's name and the bucket options",
                hint: "hivemind volume backup \(name) --test\(scope.flag)")
        }
        let from = file ?? VolumeRestoreRequest.latest
        let request = VolumeRestoreRequest(from: from, bucket: try bucket.access(to: from), test: true)
        try await BackupNow(volume: name, client: client, output: output).test(request)
    }

    private func delete(_ id: String, of name: String, _ client: Client, _ output: Output) async throws {
        guard regular.isEmpty, bucket.isEmpty, file == nil, !stop, !force, !test, freeze == nil else {
            throw CLIError.usage(
                "--delete-data applies to all targets of the volume, and accepts no other backup options",
                hint: "hivemind volume backup \(name) --delete-data \(id.printable)\(output.context)")
        }
        try output.terminal.confirm("delete all backups of data \(id.printable) of volume `\(name)`", yes: yes)
        let answer = try await client.call(
            ClusterBackupAPI.deleteVolumeData, name, query: [("data_id", id)], timeout: nil)
        let paths: [String] = answer.value.items.map(\.path)
        try output.show(json: answer.body, names: paths) { _ in paths.map { "deleted `\($0.printable)`\n" }.joined() }
    }

    typealias Copied = (bytes: Int64, consistency: CopyConsistency?)

    static func copy(
        _ name: String, _ file: String, freeze: Bool? = nil, stop: Bool = false, _ client: Client, _ terminal: Terminal
    ) async throws -> Copied {
        let target = try file == "-" ? nil : NewFile(terminal.absolutePath(file))
        let (faults, write) = (CopyFaults(), terminal.writeData)
        let count = ByteCount()
        do {
            let code = try await SessionClient(client: client).run(
                .read, volume: name, freeze: freeze, stop: stop,
                SessionClient.Streams(
                    output: { bytes in
                        count.add(bytes.count)
                        if let target { try target.write(bytes) } else { try write(bytes) }
                    }, errorOutput: faults.add))
            guard code == 0 else { throw faults.error(hint: "no file was created; check the volume's node") }
            try target?.finish()
        } catch {
            target?.discard()
            throw error
        }
        return (count.value, faults.consistency)
    }
}
