// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Glibc
internal import Model
internal import Transfers

struct VolumeBackup: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Write a volume's files to a file, bucket or restic, once or regularly.",
        discussion: """
            From whichever node the volume is on, with owners, modes and links. What a
            database writes meanwhile may not fit together: --stop stops the apps that use
            the volume for that time, or let the database make a copy of its own.

            With --to the node that has the volume writes into a directory of its own, into
            a bucket, s3://BUCKET/PREFIX, or into a repository of restic: restic: and its
            place as restic has it. With --schedule it does so each time, with or without
            a terminal or a leader, and an alert tells when one fails or is overdue. A
            volume has one schedule for each target; `--schedule off --to` removes one.
            `backup ls NAME` lists what is there. --test restores the latest one, or the
            one that is named, beside the volume, compares the files and deletes them.

            Examples:
              hivemind volume backup data --stop
              hivemind volume backup data - | gzip > data.tar.gz
              hivemind volume backup data - | hivemind volume restore copy -
              hivemind volume backup data --schedule "0 3 * * *" --keep 7 --to /mnt/backup
              hivemind volume backup db --schedule @daily --to /mnt/backup --before 'pg_dump -U postgres shop >/data/shop.sql'
              hivemind volume backup data --to s3://backups/shop --credentials backup-keys --endpoint https://minio.example:9000
              hivemind volume backup data --to restic:sftp:me@nas:/srv/restic --credentials restic-key --init
              hivemind volume backup ls data
              hivemind volume backup data --test
              hivemind volume backup data --schedule off --to /mnt/backup
              hivemind volume backup data --schedule off
            """)

    @OptionGroup var volume: NameArgument
    @Argument(help: "Where to, or - (default NAME.tar).", completion: .file())
    var file: String?
    @Flag(help: "Stop the apps that use it, and start them again.")
    var stop = false
    @Flag(help: "Replace the file when it is there.")
    var force = false
    @Flag(help: "Restore a backup beside the volume, to see that it can be.")
    var test = false
    @OptionGroup(title: "By the node of the volume") var regular: RegularBackup
    @OptionGroup(title: "Buckets") var bucket: BucketOptions
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let given = try volume.required("volume")
        let output = try global.result(namespace: scope.namespace)
        let client = global.client(namespace: scope.namespace)
        let name = try await VolumeName.resolve(given, client, output.terminal)
        if test { return try await prove(name, output) }
        if let request = try regular.request(bucket) {
            if case .once(let order) = request {
                guard self.file == nil, !force else {
                    throw CLIError.usage(
                        "a file and --force are for a backup that comes here, and --to is for one by the node",
                        hint: "leave one of them out")
                }
                return try await BackupNow(volume: name, client: client, output: output).make(order, stops: stop)
            }
            guard self.file == nil, !stop, !force else {
                throw CLIError.usage(
                    "a file, --stop and --force are for a backup that is made now",
                    hint: "leave them out, or --schedule")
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
                "a bucket or repository is named with --to",
                hint: "hivemind volume backup \(name) --to \(file.printable)")
        }
        let terminal = output.terminal
        guard file != "-" || !terminal.isOutputTTY else {
            throw CLIError.usage("a tar stream is nothing for a terminal", hint: "name a file, or pass it on with |")
        }
        let path = terminal.absolutePath(file)
        guard force || file == "-" || access(path, F_OK) != 0 else {
            throw CLIError(.conflict, "`\(path)` is there already", hint: "name another file, or add --force")
        }
        let pause = VolumePause(client: client, terminal: terminal, volume: name)
        let users = try await pause.look().running
        if !stop, let app = users.first?.text {
            terminal.note("note: `\(app)` goes on writing to it; --stop stops it meanwhile")
        }
        let done: Int64? = try await pause.without(stop ? users : []) {
            try await Self.copy(name, file, client, terminal)
        }
        guard let done else {
            throw CLIError(.interrupted, "the backup was broken off", hint: "no file was made; run it again")
        }
        if file != "-" {
            terminal.note("\(Format.bytes(done)) are in `\(file)`")
            output.next("volume restore NAME \(file)")
        }
    }

    private func prove(_ name: String, _ output: Output) async throws {
        guard regular.isEmpty, !stop, !force else {
            throw CLIError.usage(
                "--test makes no backup, and goes with credentials and the name of one alone",
                hint: "hivemind volume backup \(name) --test")
        }
        let from = file ?? VolumeRestoreRequest.latest
        let request = VolumeRestoreRequest(from: from, bucket: try bucket.access(to: from), test: true)
        try await BackupNow(volume: name, client: global.client(namespace: scope.namespace), output: output)
            .test(request)
    }

    /// - Returns: bytes of the stream.
    private static func copy(
        _ name: String, _ file: String, _ client: Client, _ terminal: Terminal
    ) async throws -> Int64 {
        let target = try file == "-" ? nil : DataFile(terminal.absolutePath(file))
        let (faults, write) = (CopyFaults(), terminal.writeData)
        let count = ByteCount()
        do {
            let code = try await SessionClient(client: client).run(
                .read, volume: name,
                SessionClient.Streams(
                    output: { bytes in
                        count.add(bytes.count)
                        if let target { try target.write(bytes) } else { try write(bytes) }
                    }, errorOutput: faults.add))
            guard code == 0 else { throw faults.error(hint: "no file was made; look at the volume's node") }
            try target?.finish()
        } catch {
            target?.discard()
            throw error
        }
        return count.value
    }
}
