// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HopsCluster
internal import HopsFiles
internal import HopsModel
internal import HopsServer
public import HopsStorage
internal import HopsTerminal

/// The features that a server offers. The program supplies them, so this module depends on none of them.
public protocol ServedFeatures {
    static var handlers: [Handler] { get }
    static var extensions: StoreExtensions { get }
    /// The IDs of the operations that need only records and the online store.
    static var onlineReads: Set<String> { get }
    /// The kinds of records that those operations read. Every read key can see these records completely.
    static var replicatedKinds: [String] { get }
}

extension ServedFeatures {
    /// Runs a server for the store or host of `global` until SIGTERM or SIGINT.
    /// - Parameters:
    ///   - keyFiles: Python functions must not be able to read them.
    ///   - isLocal: only this user has the key, so operations have the same rights as on a local store.
    ///   - listen: opens the listeners.
    static func serve(
        _ global: GlobalOptions, settings: StoreServer.Settings, stopSeconds: Int64, keyFiles: [String] = [],
        confinesPython: Bool = true, isLocal: Bool = false,
        listen: (StoreServer) throws -> Void
    ) throws {
        // Threads inherit the mask, so only `sigwait` sees these signals.
        var signals = sigset_t()
        sigemptyset(&signals)
        for number in [SIGTERM, SIGINT] { sigaddset(&signals, number) }
        pthread_sigmask(SIG_BLOCK, &signals, nil)

        let chosen = try global.settings()
        var settings = settings
        (settings.project, settings.onlineReads) = (try FeatureStore.projectName(chosen.project), onlineReads)
        settings.replicatedKinds = replicatedKinds
        let temporary = "\(environmentValue("TMPDIR") ?? "/tmp")/hops-replica-\(Files.randomName())"
        defer { Files.remove(temporary) }
        var extensions: StoreExtensions = Self.extensions
        extensions.confinesPython = confinesPython && environmentValue("HOPS_PYTHON_SANDBOX") != "off"
        extensions.isLocal = isLocal
        if !extensions.confinesPython, !isLocal {
            Output.warn("Python functions run without a sandbox, so a write key can run code as this user")
        }
        let variables: [String] = ["HOPS_ONLINE_PASSWORD_FILE", "HOPS_FILE_ROOT", "HIVEMIND_TOKEN_FILE"]
        extensions.privatePaths = keyFiles + variables.compactMap(environmentValue)
        if let home = try? Settings.directory() { extensions.privatePaths.append(home + "/config") }
        let backend: any StoreBackend
        switch chosen.location {
        case .directory(let root): backend = try DirectoryBackend(root: root, extensions: extensions)
        case .host(let host):
            guard settings.isReadOnly else {
                throw HopsError(
                    .invalid, "the store at `\(host)` already has a server",
                    hint: "add --read-only to run a replica of it, or serve a directory with --store")
            }
            try Files.ensureDirectory(temporary)
            backend = try ReplicaBackend(
                upstream: RemoteClient(host: host, apiKey: chosen.apiKey, project: nil), directory: temporary,
                extensions: extensions, onlineReads: onlineReads)
        }
        let server = StoreServer(backend: backend, handlers: handlers, settings: settings)
        try listen(server)

        var number: Int32 = 0
        sigwait(&signals, &number)
        server.beginToStop()
        let deadline = ContinuousClock.now + .seconds(stopSeconds)
        var (pause, idleChecks) = (timespec(tv_sec: 0, tv_nsec: 50_000_000), 0)
        // A client that has just received a reply may still download its result.
        while idleChecks < 4 {
            guard .now < deadline, sigtimedwait(&signals, nil, &pause) < 0 else {
                if server.isIdle { return }
                throw HopsError(.failed, "stopped while operations were running; their jobs are marked as failed")
            }
            idleChecks = server.isIdle ? idleChecks + 1 : 0
        }
    }
}

extension Output {
    /// Prints one line, so that a program can read the address while the server keeps running.
    func announce(_ subject: String, at address: ListenAddress) throws {
        let json: Value = ["url": .text(address.url), "port": Value(address.port)]
        try line(isJSON ? json.json : "Serving \(subject) at \(address.url)")
    }
}
