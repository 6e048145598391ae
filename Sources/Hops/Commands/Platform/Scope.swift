// SPDX-License-Identifier: Apache-2.0
internal import APIModel
public import ArgumentParser
internal import HopsFiles
internal import HopsModel
public import HopsPlatform
public import HopsTerminal
internal import Model

/// The options of a verb that talks to Hivemind.
public struct ClusterOptions: ParsableArguments, Sendable {
    @Option(name: .shortAndLong, help: .init("Namespace (HIVEMIND_NAMESPACE).", valueName: "name"))
    public var namespace: String?
    @OptionGroup var limit: TimeoutOption
    @OptionGroup public var global: GlobalOptions

    public init() {}

    public var output: Output { global.output }

    public func platform(url: String? = nil) throws -> Platform {
        guard namespace != "" else { throw HopsError(.invalid, "the namespace must not be empty") }
        return try Platform(global, url: url, timeout: limit.duration(), namespace: namespace)
    }
}

/// The options of a verb that talks to one data service.
struct DataServiceOptions: ParsableArguments {
    @Option(help: "Address of the service (default: find it; see `hops config services`).") var url: String?
    @OptionGroup var limit: TimeoutOption
    @OptionGroup var global: GlobalOptions

    var output: Output { global.output }

    func platform() throws -> Platform { try Platform(global, url: url, timeout: limit.duration()) }

    func require(_ kind: ServiceKind) throws -> ServiceAddress { try platform().require(kind) }
}

public struct SecretsOption: ParsableArguments {
    @Flag(help: "Do not mask secrets. It needs a token that may use secrets.") var showSecrets = false

    public init() {}

    /// Without a cluster, the only secrets are the user's own settings.
    public func isShown(on platform: Platform) throws -> Bool {
        guard showSecrets, platform.cluster != nil else { return showSecrets }
        let identity = try platform.identity()
        guard identity.role != APIRole.viewer.rawValue, identity.without?.contains(.secret) != true else {
            throw HopsError(
                .denied, "`\(identity.name)` may not read secrets",
                hint: "omit --show-secrets, or use an operator's token with the permission `secret`")
        }
        return true
    }
}

/// "45s", "12m", "3h" or "8d" since a time in milliseconds.
public func age(since milliseconds: Int64) -> String {
    let seconds = max(0, (HopsModel.Timestamp.now.microseconds / 1000 &- milliseconds) / 1000)
    let units: [(Int64, String)] = [(86400, "d"), (3600, "h"), (60, "m")]
    let (size, unit) = units.first { seconds >= 2 * $0.0 } ?? (1, "s")
    return "\(seconds / size)\(unit)"
}
