// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import BaseText
internal import FoundationEssentials
internal import HopsCluster
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal
internal import Idioms

public struct ConfigCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "config", abstract: "[internal] Show the settings in effect.",
        subcommands: [DumpConfig.self, ConfiguredServices.self])

    public init() {}
}

private struct DumpConfig: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dump", abstract: "[internal] Show the store, the cluster, the services and all settings.")
    @OptionGroup var secrets: SecretsOption
    @OptionGroup var options: ClusterOptions

    struct Dump: Encodable {
        var version = hopsVersion
        var internalMode: Bool
        var store, host, apiKey: String?
        var project: String
        var socket, context, namespace, secretsDirectory: String?
        var config, environment: Value
        var services: [FoundService] = []
    }

    func run() throws {
        let platform = try options.platform()
        let (settings, isShown) = (platform.settings, try secrets.isShown(on: platform))
        func shown(_ entries: [String: String]) -> Value {
            .object(entries.sorted(on: \.key).map { .init($0, .text(isShown ? $1 : masked($1, named: $0))) })
        }
        let known = Set(ServiceKind.allCases.flatMap(\.variables) + ["REST_ENDPOINT", "CONSUL_HTTP_TOKEN"])
        let variables = ProcessInfo.processInfo.environment.filter { name, _ in
            name.hasBytePrefix("HOPS_") || name.hasBytePrefix("HIVEMIND_") || known.contains(name)
        }
        var dump = Dump(
            internalMode: platform.isInternal, host: settings.host.map { isShown ? $0 : masked($0, named: "host") },
            apiKey: settings.apiKey.map { isShown ? $0 : Secrets.mask }, project: settings.project ?? "default",
            socket: platform.cluster?.address.socket, context: platform.cluster?.address.context,
            secretsDirectory: Container.secretsDirectory, config: shown(settings.config), environment: shown(variables))
        if case .directory(let path) = settings.location { dump.store = path }
        // The settings are needed most when something is broken, so no failure hides them.
        dump.namespace = try? platform.namespace()
        let (services, failures) = FoundService.all(on: platform, showingSecrets: isShown)
        dump.services = services
        for failure in failures { Output.warn(failure.message) }
        guard !options.global.json else { return try options.output.json(dump) }
        try options.output.line(printableOutline(Value(encoding: dump)))
    }

    private func masked(_ value: String, named name: String) -> String {
        if name.lowercased().hasByteSuffix("_file") { return value }
        // An address may have no scheme, and its password may have spaces.
        guard let end = value.utf8.lastIndex(of: 64), !Secrets.isSecret(name: name) else {
            return Secrets.masked(value, named: name)
        }
        let login = value.utf8[..<end]
        let colon = login.indices.first { login[$0] == 58 && !login[$0...].starts(with: "://".utf8) }
        guard let colon else { return Secrets.masked(value) }
        return String(utf8: login[...colon] + Array(Secrets.mask.utf8))
            + Secrets.masked(String(utf8: value.utf8[end...]))
    }
}

private struct ConfiguredServices: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "services", abstract: "[internal] List the data services that are found, and how.")
    @Flag(help: "Also list the kinds that are not found.") var all = false
    @OptionGroup var secrets: SecretsOption
    @OptionGroup var options: ClusterOptions

    func run() throws {
        let platform = try options.platform()
        var (services, failures) = FoundService.all(on: platform, showingSecrets: try secrets.isShown(on: platform))
        if all {
            let missing = ServiceKind.allCases.filter { kind in !services.contains { $0.service == kind } }
            services += missing.map { FoundService(service: $0, variable: $0.variables[0]) }
        }
        try options.output.list(services, ["SERVICE", "ADDRESS", "FOUND BY", "CREDENTIALS", "VARIABLE"]) {
            let login = $0.user.map { [password = $0.password] in $0 + (password.map { ":\($0)" } ?? "") }
            return [
                $0.service.rawValue, $0.address ?? "(not found)", $0.foundBy ?? "-",
                $0.token.map { "token \($0)" } ?? login ?? "-", $0.variable,
            ]
        }
        for failure in failures.dropLast() { Output.warn(failure.message) }
        if let failure = failures.last { throw failure }
    }
}

struct FoundService: Encodable {
    var service: ServiceKind
    var address, foundBy, user, password, token: String?
    var variable: String

    /// Looks for all kinds concurrently. Equal failures are reported once.
    static func all(on platform: Platform, showingSecrets: Bool = false) -> ([FoundService], failures: [HopsError]) {
        var (found, failures) = ([FoundService](), [HopsError]())
        func shown(_ secret: String?) -> String? { secret.map { showingSecrets ? $0 : Secrets.mask } }
        for result in concurrently(ServiceKind.allCases, within: platform.timeout * 4, { try platform.find($0) }) {
            switch result ?? .failure(HopsError(.timedOut, "timed out looking for services")) {
            case .success(nil): break
            case .success(let address?):
                found.append(
                    FoundService(
                        service: address.kind, address: address.description, foundBy: address.foundBy,
                        user: address.user, password: shown(address.password), token: shown(address.token),
                        variable: address.kind.variables[0]))
            case .failure(let error):
                if !failures.contains(HopsError(wrapping: error)) { failures.append(HopsError(wrapping: error)) }
            }
        }
        return (found, failures)
    }
}

func printableOutline(_ value: Value) -> String { outline(value).map(\.printable).joined(separator: "\n") }
