// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import BaseText
internal import HopsFiles
public import HopsModel
internal import Synchronization

/// The options of every command. The root command has them too, so they are accepted before and after the verb.
public struct GlobalOptions: ParsableArguments, Sendable {
    /// The program sets this at its start. Commands therefore depend on no implementation of the client.
    private static let factory = Mutex<(@Sendable (Settings) throws -> any StoreClient)?>(nil)

    @Flag(help: "Print JSON.") public var json = false
    @Option("Project to use (HOPS_PROJECT).", valueName: "name") public var project: String?
    @Option("Address of a feature store server (HOPS_HOST).", valueName: "url") public var host: String?
    @Option("API key for the server (HOPS_API_KEY).", valueName: "key") public var apiKey: String?
    @Option("Directory of a local store (HOPS_STORE, default ~/.hops/store).", valueName: "directory")
    public var store: String?

    public init() {}

    public static func setClientFactory(_ make: @escaping @Sendable (Settings) throws -> any StoreClient) {
        factory.withLock { $0 = make }
    }

    public var output: Output { Output(isJSON: json) }

    public func client() throws -> any StoreClient {
        guard let make = Self.factory.withLock({ $0 }) else { preconditionFailure("no client factory is set") }
        return try make(settings())
    }

    /// Options take precedence over environment variables, and those over `~/.hops/config`.
    public func settings() throws -> Settings {
        guard store == nil || host == nil else { throw HopsError(.invalid, "give either --store or --host, not both") }
        guard store != "", host != "" else { throw HopsError(.invalid, "--store and --host must not be empty") }
        let config = try Settings.readConfig()
        let levels = [
            (store, host), (environmentValue("HOPS_STORE"), environmentValue("HOPS_HOST")),
            (config["store"], config["host"]),
        ]
        let level = levels.firstIndex { $0 != nil || $1 != nil } ?? 0
        let (directory, server) = levels[level]
        guard directory == nil || server == nil else {
            let both = level == 1 ? "HOPS_STORE and HOPS_HOST are both set" : "~/.hops/config has `store` and `host`"
            throw HopsError(.invalid, both, hint: "remove one of them, or choose with --store or --host")
        }
        let chosen = directory.map(Settings.Location.directory) ?? server.map(Settings.Location.host)
        let nearby = chosen == nil ? try Container.store() : nil
        var location = try chosen ?? nearby.map { .host($0.host) } ?? .directory(Settings.directory() + "/store")
        if case .directory(let path) = location, path.hasBytePrefix("~/"), let home = environmentValue("HOME") {
            location = .directory(home + path.dropFirst())
        }
        // A key that was saved for one server must not be sent to another.
        var savedKey = config["api_key"]
        if case .host(let host) = location, host != config["host"] ?? host { savedKey = nil }
        return Settings(
            location: location, project: project ?? environmentValue("HOPS_PROJECT") ?? config["project"],
            apiKey: apiKey ?? environmentValue("HOPS_API_KEY") ?? nearby?.apiKey ?? savedKey, config: config)
    }
}

public struct Settings: Sendable {
    public enum Location: Sendable { case directory(String), host(String) }

    public var location: Location
    public var project: String?
    public var apiKey: String?
    /// All entries of `~/.hops/config`.
    public var config: [String: String]

    /// Nil for a local store.
    public var host: String? { if case .host(let host) = location { host } else { nil } }

    /// `~/.hops`
    public static func directory() throws -> String {
        guard let home = environmentValue("HOME") else {
            throw HopsError(.invalid, "HOME is not set", hint: "set HOME, or name a store with --store or HOPS_STORE")
        }
        return home + "/.hops"
    }

    /// Reads lines of the form `key: value`. A `#` at the start of a line or after a space starts a comment.
    public static func readConfig() throws -> [String: String] {
        guard let path = try? directory() + "/config", Files.exists(path) else { return [:] }
        let text = try Files.userText(path)
        var config: [String: String] = [:]
        var keys: Set<String> = []
        let lines = text.replacingBytes("\u{FEFF}", with: "").replacingBytes("\r\n", with: "\n")
            .replacingBytes("\r", with: "\n").splitBytes(at: "\n", omittingEmpty: false)
        for (index, line) in lines.map(\.trimmed).enumerated() {
            if line.isEmpty || line.hasBytePrefix("#") || line == "---" || line == "..." { continue }
            func failure(_ hint: String) -> HopsError {
                HopsError(.invalid, "invalid line \(index + 1) in `\(path)`", hint: hint)
            }
            guard let separator = line.firstIndex(where: { $0 == ":" || $0 == "=" }),
                let name = unquoted(String(line[..<separator])),
                let key = try? Name.normalized(name.replacingBytes("-", with: "_"), of: "setting"),
                let value = unquoted(String(line[separator...].dropFirst()))
            else { throw failure("write each setting as `key: value`") }
            guard keys.insert(key).inserted else { throw failure("set `\(key)` only once") }
            config[key] = value.nonEmpty
        }
        return config
    }

    /// The text without its quotes and without a comment after it. Nil if a quote is not closed.
    private static func unquoted(_ text: String) -> String? {
        // Text that was copied from a web page may have no-break spaces.
        let bytes = Array(String(text.drop(while: \.isWhitespace)).trimmed.utf8)
        guard let quote = bytes.first, quote == 34 || quote == 39 else {
            let comment = bytes.indices.first { bytes[$0] == 35 && ($0 == 0 || bytes[$0 - 1] <= 32) }
            return String(decoding: bytes.prefix(comment ?? .max), as: UTF8.self).trimmed
        }
        guard let end = bytes.dropFirst().firstIndex(of: quote),
            bytes[(end + 1)...].first(where: { $0 > 32 }) ?? 35 == 35
        else { return nil }
        return String(decoding: bytes[1..<end], as: UTF8.self)
    }
}

/// The arguments `NAME [--version N]`.
public struct NameAndVersion: ParsableArguments, Sendable {
    @Argument(help: "Name.") public var name: String
    @Option("Version (default: the newest).", valueName: "n") public var version: Int?

    public init() {}

    public var reference: Reference { Reference(name, version: version) }
}
