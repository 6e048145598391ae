// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import Model
internal import Parse

/// The options of `quota set` that limit stored objects.
struct StorageLimitOptions: ParsableArguments {
    @Option(help: Self.help("Maximum number of configs", .configs))
    var configs: Int64?
    @Option(help: Self.help("Maximum total size of configs, including old versions", .configBytes))
    var configSize: String?
    @Option(help: Self.help("Maximum number of secrets", .secrets))
    var secrets: Int64?
    @Option(help: Self.help("Maximum total stored size of secrets, including old versions", .secretBytes))
    var secretSize: String?
    @Option(help: Self.help("Maximum number of cron jobs and backup schedules", .schedules))
    var schedules: Int64?
    @Option(help: Self.help("Maximum number of routes", .routes))
    var routes: Int64?
    @Option(help: Self.help("Maximum number of routes that match a header", .headerRoutes))
    var headerRoutes: Int64?
    @Option(help: Self.help("Maximum number of network and egress policies", .policies))
    var policies: Int64?
    @Option(help: Self.help("Maximum number of external services", .externalServices))
    var externalServices: Int64?
    @Option(help: Self.help("Maximum number of jobs in the queue", .queuedJobs))
    var queuedJobs: Int64?
    @Option(help: Self.help("Maximum number of models", .models))
    var models: Int64?
    @Option(
        help: Self.help("Maximum size of the specs of apps, releases, jobs, cron jobs, routes and policies", .specBytes)
    )
    var specSize: String?
    @Option(help: Self.help("Maximum number of custom resources", .resources))
    var resources: Int64?
    @Option(help: Self.help("Maximum total size of custom resources", .resourceBytes))
    var resourceSize: String?

    /// The limits that were given.
    func limits() throws -> [StoredKind: Int64] {
        var limits: [StoredKind: Int64?] = [
            .configs: configs, .secrets: secrets, .schedules: schedules, .routes: routes, .headerRoutes: headerRoutes,
            .policies: policies, .externalServices: externalServices, .queuedJobs: queuedJobs, .models: models,
            .resources: resources,
        ]
        let sizes: [(StoredKind, String?)] = [
            (.configBytes, configSize), (.secretBytes, secretSize), (.specBytes, specSize),
            (.resourceBytes, resourceSize),
        ]
        for (kind, text) in sizes {
            if let text { limits[kind] = text == "0" ? 0 : try SizeParser.bytes(text, flag: kind.flag) }
        }
        return limits.compactMapValues { $0 }
    }

    private static func help(_ text: String, _ kind: StoredKind) -> ArgumentHelp {
        let standard = kind.isBytes ? "\(kind.defaultLimit >> 20)Mi" : "\(kind.defaultLimit)"
        return ArgumentHelp("\(text) (default: \(standard)).", valueName: kind.isBytes ? "size" : "n")
    }
}
