// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import BaseText
internal import HopsModel

/// The options of a verb that talks to a data service.
public struct ServiceOptions: ParsableArguments, Sendable {
    public static let defaultTimeout = Duration.seconds(10)

    @Option(help: "Address of the service (default: find it; see `hops config services`).") public var url: String?
    @OptionGroup public var limit: TimeoutOption

    public init() {}

    public func duration() throws -> Duration { try limit.duration() }
}

public struct TimeoutOption: ParsableArguments, Sendable {
    @Option(help: .init("How long to wait for a reply, such as 30s or 2m (default: 10s).", valueName: "duration"))
    public var timeout: String?

    public init() {}

    public func duration() throws -> Duration {
        guard let timeout else { return ServiceOptions.defaultTimeout }
        let units: [(String, Double)] = [("ms", 0.001), ("s", 1), ("m", 60), ("h", 3600)]
        let (unit, factor) = units.first { timeout.hasByteSuffix($0.0) } ?? ("", 1)
        guard let number = Double(timeout.dropLast(unit.count)), (0.001...86400).contains(number * factor) else {
            throw HopsError(.invalid, "invalid --timeout `\(timeout)`", hint: "use 1ms to 24h, such as 30s")
        }
        return .seconds(number * factor)
    }
}

public struct ConfirmOption: ParsableArguments, Sendable {
    @Flag(help: "Confirm the change.") public var confirm = false

    public init() {}

    /// - Parameter effect: completes "this would ...".
    public func require(_ effect: String) throws {
        guard confirm else { throw HopsError(.invalid, "this would \(effect)", hint: "add --confirm to do it") }
    }
}
