// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import FeatureAPI
internal import Model

struct ClusterBackupList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List the cluster's backups.", example: "cluster backup ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let output = try global.result(scope)
        try await ClusterBackupReport(client: global.client(scope), output: output).list()
    }
}

struct ClusterBackupExclude: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "exclude", abstract: "Leave a volume or host path out of the cluster's backups.",
        example: "cluster backup exclude cache")

    @OptionGroup var volume: BackupExclusion

    func run() async throws { try await volume.set(isExcluded: true) }
}

struct ClusterBackupInclude: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "include", abstract: "Add a host path, or an excluded volume, to the cluster's backups.",
        example: "cluster backup include /srv/uploads")

    @OptionGroup var volume: BackupExclusion

    func run() async throws { try await volume.set(isExcluded: false) }
}

struct BackupExclusion: ParsableArguments {
    @Argument(help: "Name of the volume, or a host path such as ./data.") var volume: String
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func set(isExcluded: Bool) async throws {
        let (client, output) = try global.connect(scope)
        let isPath: Bool = volume.hasPrefix("/") || volume.hasPrefix(".")
        let name: String = isPath ? AbsolutePath.normalized(Laptop.shown(output.terminal.absolutePath(volume))) : volume
        let reply = try await client.send(isExcluded ? ClusterBackupAPI.exclude : ClusterBackupAPI.include, name)
        try output.report(
            reply, name: name,
            "cluster backups now \(isExcluded ? "leave out" : "include") \(isPath ? "host path" : "volume") `\(name)`")
    }
}
