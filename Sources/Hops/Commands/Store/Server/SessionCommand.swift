// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import BaseText
internal import Dispatch
internal import Glibc
internal import HopsCluster
internal import HopsFiles
internal import HopsModel
internal import HopsServer
internal import HopsTerminal

/// Gives the Python client an HTTP address for the store that the options, the environment and the config file choose.
///
/// It prints one line of JSON and runs until its standard input ends, so it does not outlive a client that is killed.
public struct SessionCommand<Features: ServedFeatures & SendableMetatype>: ParsableCommand {
    private struct Address: Encodable {
        var url: String
        /// A Unix socket to connect to, instead of the URL's host.
        var socket: String?
        var apiKey: String?
        var project: String?
        /// Whether the address works only while this process runs.
        var isPrivate: Bool
    }

    public static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "client-session", abstract: "Connect the Python client to the store.", shouldDisplay: false)
    }

    @OptionGroup var global: GlobalOptions

    public init() {}

    public func run() throws {
        let chosen = try global.settings()
        guard let host = chosen.host else { return try serveDirectory(project: chosen.project) }
        let client = try RemoteClient(host: host, apiKey: chosen.apiKey, project: chosen.project)
        let socket = client.socketPath?.replacingBytes("/proc/self/", with: "/proc/\(getpid())/")
        // The client would see only a closed connection, and not why the cluster rejects it.
        if socket != nil { _ = try client.call(ServerOperations.health.info, .object([])) }
        try announce(
            Address(
                url: client.base, socket: socket, apiKey: client.apiKey, project: chosen.project,
                isPrivate: socket != nil))
        withExtendedLifetime(client) { Self.waitForEndOfInput() }
    }

    private func serveDirectory(project: String?) throws {
        // Other users of this machine can reach the port.
        let key = Files.randomName()
        var settings = StoreServer.Settings()
        settings.uploadBytesMax = 1 << 50
        try Features.serve(global, settings: settings, stopSeconds: 2, isLocal: true) { server in
            let address = try server.listen(on: ListenAddress(parsing: "0"), keys: APIKeys(write: [key]))
            try announce(Address(url: address.url, socket: nil, apiKey: key, project: project, isPrivate: true))
            DispatchQueue.global().async {
                Self.waitForEndOfInput()
                kill(getpid(), SIGTERM)
            }
        }
    }

    private func announce(_ address: Address) throws { try global.output.line(Value(encoding: address).json) }

    private static func waitForEndOfInput() {
        var byte: UInt8 = 0
        while case let count = read(0, &byte, 1), count > 0 || (count < 0 && errno == EINTR) {}
    }
}
