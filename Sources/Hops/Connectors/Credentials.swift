// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
internal import HopsModel
internal import HopsStorage

/// The private part of a connector. It travels only from the client to the store.
public struct Credentials: Codable, Sendable {
    public var password: String?
    public var accessKey: String?
    public var secretKey: String?
    public var sessionToken: String?
    /// PEM text.
    public var caCertificates: String?

    public init() {}
}

/// Credentials are files that only their owner can read, in a folder that the engine cannot reach.
extension FeatureStore {
    private var credentialsFolder: String { directory + "/credentials" }

    func credentials(of connector: Connector) throws -> Credentials {
        guard let name = connector.credentialsFile else { return Credentials() }
        return try Value(json: Files.text("\(credentialsFolder)/\(name)", bytesMax: 4 << 20)).decode()
    }

    func create(_ connector: Connector, credentials: Credentials) throws -> Connector {
        try changingConnectors {
            guard try find(Connector.self, Reference(connector.name)) == nil else {
                throw HopsError(
                    .conflict, "connector `\(connector.name)` already exists",
                    hint: "choose another name, or change its credentials with `hops connector update`")
            }
            var connector = connector
            connector.credentialsFile = try save(credentials)
            return try create(connector)
        }
    }

    func setCredentials(_ credentials: Credentials, of connector: Connector) throws -> Connector {
        try changingConnectors {
            let name = try save(credentials)
            return try update(connector) { $0.credentialsFile = name }
        }
    }

    /// Afterwards it removes the credentials that no connector uses, also those of a killed process.
    func changingConnectors<T>(_ change: () throws -> T) throws -> T {
        try Files.ensureDirectory(credentialsFolder)
        let lock = try Files.lock(credentialsFolder)
        defer { withExtendedLifetime(lock) {} }
        let outcome = Result { try change() }
        let used = Set(try list(Connector.self).compactMap(\.credentialsFile))
        for name in Files.list(credentialsFolder) where !used.contains(name) {
            // The store may be in a directory that already had such a folder.
            guard Files.isRandomName(String(name.trimmingPrefix(".hops-"))) else { continue }
            Files.remove("\(credentialsFolder)/\(name)")
        }
        return try outcome.get()
    }

    private func save(_ credentials: Credentials) throws -> String {
        let (name, json) = (Files.randomName(), try Value(encoding: credentials).jsonBytes)
        guard json.count <= 2 << 20 else { throw HopsError(.invalid, "the credentials are larger than 2 MiB") }
        try Files.write("\(credentialsFolder)/\(name)", mode: 0o600) { try $0.write(json) }
        try Files.sync(credentialsFolder, recursively: false)
        return name
    }
}
