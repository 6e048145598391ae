// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import HopsModel
internal import HopsPlatform

/// The options that choose where metrics come from.
struct SourceOptions: ParsableArguments {
    enum Source: String, CaseIterable, ExpressibleByArgument { case prometheus, hivemind }

    @Option(help: "Address of Prometheus (default: find it).") var url: String?
    @Option(help: "Ask only this source (default: Prometheus if it is found).") var source: Source?

    /// Nil if Hivemind answers.
    func prometheus(on platform: Platform) throws -> ServiceAddress? {
        switch source {
        case .prometheus: return try platform.require(.prometheus)
        case .hivemind:
            guard url == nil else { throw HopsError(.invalid, "give only one of --url and --source hivemind") }
            _ = try platform.requireCluster()
            return nil
        case nil:
            let address = try platform.find(.prometheus)
            if address == nil { try platform.fallBack(from: .prometheus, to: "Hivemind's metrics") }
            return address
        }
    }
}

extension Platform {
    /// Runs a request to Prometheus or Alertmanager. If the service fails, the hint names the alternative.
    func suggestingHivemind<Reply>(_ request: () throws -> Reply) throws -> Reply {
        do { return try request() } catch let error as HopsError where cluster != nil && error.code != .invalid {
            let hints = [error.hint, "`--source hivemind` shows Hivemind's own data"].compactMap(\.self)
            throw HopsError(error.code, error.message, hint: hints.joined(separator: "; "))
        }
    }
}
