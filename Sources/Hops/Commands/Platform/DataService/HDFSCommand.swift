// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import HopsCluster
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal

public struct HDFSCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "hdfs", abstract: "[internal] Browse HDFS, or else the store's data files.",
        subcommands: [HDFSShowStatus.self, HDFSList.self, HDFSUsage.self])

    public init() {}
}

struct HDFSShowStatus: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "[internal] Show the name nodes, the capacity and the data nodes.")
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        guard let address = try service.platform().find(.hdfs) else { return try showStore() }
        let (status, output) = (try HDFSStatus(address), service.output)
        if output.isJSON {
            try output.json(status, source: "hdfs")
        } else {
            let counts = [
                ("Live data nodes", status.liveDataNodes), ("Dead data nodes", status.deadDataNodes),
                ("Files and directories", status.filesAndDirectories), ("Blocks", status.blocks),
                ("Missing blocks", status.missingBlocks), ("Under-replicated blocks", status.underReplicatedBlocks),
            ]
            var lines: [(String, String?)] = status.nameNodes.map {
                ("Name node", "\($0.address) (\($0.error ?? $0.state))")
            }
            lines += [
                ("Version", status.version), ("Safe mode", status.safeMode ? "on" : "off"),
                ("Capacity", status.capacity?.sizeText), ("Used", status.used?.sizeText),
                ("Remaining", status.remaining?.sizeText),
            ]
            try output.details(lines + counts.map { ($0, $1?.description) })
            if !status.dataNodes.isEmpty {
                try output.line("")
                try output.list(status.dataNodes, ["DATA NODE", "STATE", "CAPACITY", "USED"]) {
                    [$0.name, $0.state, cell($0.capacity?.sizeText), cell($0.used?.sizeText)]
                }
            }
        }
        try status.requireActiveNameNode()
    }

    private func showStore() throws {
        Platform.fallback(from: .hdfs, to: "the store's files")
        let status = try storeClient(service).call(StorageOperations.status, Empty())
        if service.global.json { return try service.output.json(status, source: "store") }
        try service.output.details([
            ("Capacity", status.capacity.sizeText), ("Used", status.used.sizeText),
            ("Remaining", status.remaining.sizeText), ("Files", "\(status.files)"),
        ])
    }
}

struct HDFSList: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "ls", abstract: "[internal] List a directory.")
    @Argument(help: "Directory or file (default: /).") var path: String?
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        let path = try TreePath(parsing: path ?? "/")
        let (files, source) = try fileSystem(service)
        let isHDFS = files is WebHDFS
        func cells(_ entry: FileEntry) -> [String] {
            let hdfs = [entry.modeText, cell(entry.replication), cell(entry.owner), cell(entry.group)]
            return (isHDFS ? hdfs : [entry.type]) + [entry.size.sizeText, cell(entry.modified?.inSeconds), entry.path]
        }
        try service.output.stream(
            (isHDFS ? ["PERMISSIONS", "REPLICAS", "OWNER", "GROUP"] : ["TYPE"]) + ["SIZE", "MODIFIED", "PATH"],
            cells: cells, json: { try Value(encoding: $0).adding("source", .text(source)) }
        ) { try files.list(path, each: $0) }
    }
}

struct HDFSUsage: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "du", abstract: "[internal] Show the disk usage of a directory.")
    @Argument(help: "Directory or file (default: /).") var path: String?
    @Flag(help: "Show each entry of the directory instead of the total.") var each = false
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        let path = try TreePath(parsing: path ?? "/")
        let (files, source) = try fileSystem(service)
        try service.output.stream(
            ["SIZE", "ON DISK", "FILES", "DIRECTORIES", "PATH"],
            cells: { (usage: FileUsage) in
                [
                    usage.size.sizeText, usage.spaceConsumed.sizeText, "\(usage.files)", "\(usage.directories)",
                    usage.path,
                ]
            }, json: { try Value(encoding: $0).adding("source", .text(source)) }
        ) { show in
            guard each else { return try show(files.usage(of: path)) }
            try files.list(path) { try show(files.usage(of: TreePath(parsing: $0.path))) }
        }
    }
}

private func storeClient(_ service: DataServiceOptions) throws -> any StoreClient {
    try service.global.client().waiting(atMost: service.limit.timeout == nil ? nil : service.limit.duration())
}

private func fileSystem(_ service: DataServiceOptions) throws -> (any FileSystem, source: String) {
    if let address = try service.platform().find(.hdfs) { return (try WebHDFS(address), "hdfs") }
    Platform.fallback(from: .hdfs, to: "the store's files")
    return (StoreFiles(try storeClient(service)), "store")
}
