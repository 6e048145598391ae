// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import BaseText
internal import HopsFiles
internal import HopsModel
internal import HopsServer
internal import HopsTerminal

public struct ServeCommand<Features: ServedFeatures & SendableMetatype>: ParsableCommand {
    public static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "serve", abstract: "Serve the store's HTTP API and web UI.",
            discussion: """
                Without API keys, the server listens only on a loopback address. With --read-only and --host, it \
                is a replica of the server at that host.

                Examples:
                  hops serve
                  hops serve --listen :8080 --write-key-file write.key --read-key-file read.key
                """)
    }

    @Option(help: .init("Address to listen on; port 0 picks a free port.", valueName: "address:port"))
    var listen = "127.0.0.1:8080"
    @Option("File of keys that may read and write, one per line (HOPS_WRITE_KEY).", valueName: "file")
    var writeKeyFile: [String] = []
    @Option("File of keys that may only read, one per line (HOPS_READ_KEY).", valueName: "file")
    var readKeyFile: [String] = []
    @Option("Also listen on this port of 127.0.0.1, where no key is needed.", valueName: "port")
    var localPort: UInt16?
    @Flag(help: "Reject all changes.") var readOnly = false
    @Option(help: .init("Number of jobs that run concurrently.", valueName: "n")) var jobs = 4
    @Option(help: .init("Maximum size of an upload, in MiB.", valueName: "n")) var uploadLimit: Int64 = 32768
    @Option(help: .init("Time that running jobs get to finish after SIGTERM.", valueName: "duration"))
    var stopTimeout = "5m"
    @Flag(help: "Run Python functions with the server's own permissions (HOPS_PYTHON_SANDBOX=off).")
    var noPythonSandbox = false
    @OptionGroup var global: GlobalOptions

    public init() {}

    public func run() throws {
        guard (1...64).contains(jobs) else { throw HopsError(.invalid, "--jobs must be between 1 and 64") }
        guard (1...1 << 30).contains(uploadLimit) else {
            throw HopsError(.invalid, "--upload-limit must be between 1 and \(1 << 30)")
        }
        let address = try ListenAddress(parsing: listen)
        // For a replica, --api-key is the key of the other server.
        let given = try global.settings().host == nil ? global.apiKey : nil
        let keys = APIKeys(
            read: try Self.keys(in: readKeyFile, [environmentValue("HOPS_READ_KEY")]),
            write: try Self.keys(in: writeKeyFile, [environmentValue("HOPS_WRITE_KEY"), given]))
        guard address.isLoopback || !keys.isEmpty else {
            throw HopsError(
                .invalid, "cannot listen on `\(listen)` without API keys: anyone could read and change the store",
                hint: "add --write-key-file or --read-key-file, or listen on 127.0.0.1")
        }
        var settings = StoreServer.Settings()
        (settings.isReadOnly, settings.jobsMax, settings.uploadBytesMax) = (readOnly, jobs, uploadLimit << 20)
        // A log that cannot be written must not fail the request.
        settings.log = { Output.writeError("\(Timestamp.now) \($0.printable)\n") }
        try Features.serve(
            global, settings: settings, stopSeconds: parseSeconds(stopTimeout), keyFiles: readKeyFile + writeKeyFile,
            confinesPython: !noPythonSandbox
        ) { server in
            if let localPort { _ = try server.listen(on: ListenAddress(parsing: "\(localPort)"), keys: APIKeys()) }
            try global.output.announce("the feature store", at: server.listen(on: address, keys: keys))
        }
    }

    private static func keys(in files: [String], _ others: [String?]) throws -> [String] {
        var keys = others.compactMap { $0?.trimmed }
        for file in files {
            let lines = try Files.text(file).splitBytes(at: "\n").map(\.trimmed).filter { !$0.isEmpty }
            guard !lines.isEmpty else { throw HopsError(.invalid, "`\(file)` contains no key") }
            keys += lines
        }
        let hint = "create one with `openssl rand -hex 24`"
        guard keys.allSatisfy({ !$0.isEmpty && $0.utf8.allSatisfy { $0 > 32 && $0 < 127 } }) else {
            throw HopsError(.invalid, "an API key must consist of visible ASCII characters", hint: hint)
        }
        if keys.contains(where: { $0.count < 16 }) { Output.warn("an API key is short enough to guess; \(hint)") }
        return keys
    }
}

public struct UICommand<Features: ServedFeatures & SendableMetatype>: ParsableCommand {
    public static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "ui", abstract: "Serve the web UI of the current store on this machine.",
            discussion: "It works for a local store, a server and a cluster. It only reads, and runs until Ctrl-C.")
    }

    @Option("Port on 127.0.0.1 (default: a free one).", valueName: "port") var port: UInt16?
    @OptionGroup var global: GlobalOptions

    public init() {}

    public func run() throws {
        var settings = StoreServer.Settings()
        settings.isReadOnly = true
        try Features.serve(global, settings: settings, stopSeconds: 2) { server in
            let address = try server.listen(on: ListenAddress(parsing: "\(port ?? 0)"), keys: APIKeys())
            try global.output.announce("the web UI", at: address)
        }
    }
}
