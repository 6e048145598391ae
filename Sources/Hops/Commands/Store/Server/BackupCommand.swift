// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import HopsCluster
internal import HopsModel
internal import HopsTerminal

public struct BackupCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "backup", abstract: "Keep a server's files unchanged while they are backed up.",
        discussion: """
            Between `begin` and `end`, online reads and `hops job` work as usual, and other operations wait.

            Example:
              hivemind volume backup hops-data --to /mnt/backup --before 'hops backup begin' --after 'hops backup end'
            """, subcommands: [BackupBegin.self, BackupEnd.self])

    public init() {}
}

struct BackupBegin: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "begin", abstract: "Wait for running operations, then hold new ones.")
    @Option(help: .init("Let operations run again after this time.", valueName: "duration")) var timeout = "1h"
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let request = BackupRequest(seconds: Int(try parseSeconds(timeout)))
        try global.output.done(
            server(global).call(ServerOperations.beginBackup, request),
            "The store's files can be copied now; run `hops backup end` afterwards")
    }
}

struct BackupEnd: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "end", abstract: "Let held operations run.")
    @OptionGroup var global: GlobalOptions

    func run() throws {
        try global.output.done(server(global).call(ServerOperations.endBackup, Empty()), "Operations run again")
    }
}

private func server(_ global: GlobalOptions) throws -> any StoreClient {
    guard try global.settings().host != nil else {
        throw HopsError(
            .invalid, "a local store has no server that could hold operations",
            hint: "copy its directory while no hops command runs, or name a server with --host")
    }
    return try global.client()
}
