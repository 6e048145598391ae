// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import ArgumentParser
internal import BaseText
internal import HopsCluster
internal import HopsModel
internal import HopsPlatform
public import HopsTerminal
internal import Model

/// Compares this program with what the cluster, the store and the data services offer, and prints the differences.
public func printGaps(of features: any PlatformFeatures.Type, _ global: GlobalOptions) throws {
    let platform = try Platform(global)
    var report = GapReport()
    if let cluster = platform.cluster {
        let document = try Value(json: cluster.send(SystemAPI.openAPI, timeout: platform.timeout))
        try report.compare(hivemind: document)
    } else {
        Output.warn("no Hivemind cluster was found, so hops was not compared with one")
    }
    if let host = platform.settings.host {
        let client = try RemoteClient(host: host, apiKey: platform.settings.apiKey, project: nil)
        let operation = Operation<Empty, Value>(.get, "/v1/openapi.json", "Get the OpenAPI document")
        try report.compare(
            store: client.call(operation.info, .object([]), timeout: platform.timeout), with: features.operations)
    }
    try report.compareServices(on: platform, nouns: features.root.configuration.subcommands.map { $0._commandName })
    guard !global.json else { return try global.output.json(report) }
    let missing = report.gaps.count { $0.gap == "missing" }
    let verdict =
        missing > 0
        ? "incompatible: the cluster or the store lacks \(counted(missing, "operation"))"
        : "compatible: nothing is missing" + (report.gaps.isEmpty ? "" : "; the rows below need no action")
    try global.output.details([
        ("Result", verdict), ("Version", hopsVersion), ("Compared with", report.checked.joined(separator: ", ")),
    ])
    try global.output.line("")
    try global.output.table(
        ["SOURCE", "GAP", "NAME", "DETAIL"], report.gaps.map { [$0.source, $0.gap, $0.name, $0.detail] })
}

private struct GapReport: Encodable {
    struct Gap: Encodable {
        var source: String
        /// `missing`: hops needs it, and it is not offered. `no verb`: it is offered, and hops does not use it.
        var gap: String
        var name: String
        var detail: String
    }

    let version = hopsVersion
    var checked: [String] = []
    var gaps: [Gap] = []

    mutating func compare(hivemind document: Value) throws {
        let offered = try operations(in: document, of: "Hivemind")
        checked.append("Hivemind (\(counted(offered.count, "operation")))")
        var used: Set<String> = []
        for (verbs, endpoints) in hivemindEndpoints {
            for id in endpoints.map({ "\($0.method.rawValue) \($0.path)" }) where used.insert(shape(id)).inserted {
                guard !offered.contains(where: { shape($0.id) == shape(id) }) else { continue }
                gaps.append(Gap(source: "hivemind", gap: "missing", name: id, detail: "needed by \(verbs)"))
            }
        }
        // One row for each kind of resource; a row for each operation would fill several screens.
        let unused = offered.filter { !used.contains(shape($0.id)) && $0.id.containsBytes(" /v1/") }
        let byResource = Dictionary(grouping: unused) { $0.id.splitBytes(at: "/").dropFirst(2).first ?? "" }
        for (resource, operations) in byResource.sorted(by: { $0.key < $1.key }) {
            let more = operations.count > 2 ? "; and \(operations.count - 2) more" : ""
            let detail = operations.prefix(2).map(\.summary).joined(separator: "; ") + more
            gaps.append(Gap(source: "hivemind", gap: "no verb", name: "/v1/\(resource)", detail: detail))
        }
    }

    mutating func compare(store document: Value, with known: [OperationInfo]) throws {
        let offered = try operations(in: document, of: "the store")
        checked.append("the store (\(counted(offered.count, "operation")))")
        for operation in known where !offered.contains(where: { shape($0.id) == shape(operation.id) }) {
            let detail = "\(operation.summary); `hops setup` upgrades a store on a cluster"
            gaps.append(Gap(source: "store", gap: "missing", name: operation.id, detail: detail))
        }
        for operation in offered where !known.contains(where: { shape($0.id) == shape(operation.id) }) {
            gaps.append(Gap(source: "store", gap: "no verb", name: operation.id, detail: operation.summary))
        }
    }

    mutating func compareServices(on platform: Platform, nouns: [String]) throws {
        let (found, failures) = FoundService.all(on: platform)
        if let failure = failures.first { throw failure }
        checked.append(counted(found.count, "data service"))
        let otherNouns: [ServiceKind: String] = [
            .opensearch: "search", .prometheus: "metrics", .alertmanager: "metrics", .sparkHistory: "spark",
            .rdrs: "rondb", .arrowFlight: "flight",
        ]
        for service in found where !nouns.contains(otherNouns[service.service] ?? service.service.rawValue) {
            let detail = "found at \(service.address ?? ""); only `hops status` checks it"
            gaps.append(Gap(source: "services", gap: "no verb", name: service.service.rawValue, detail: detail))
        }
        for service in platform.cluster == nil ? [] : try platform.services() {
            guard let kind = service.spec.labels[ServiceKind.label], ServiceKind(rawValue: kind) == nil,
                !["store", "valkey", "spark", "terminal"].contains(kind.splitBytes(at: "-").first)
            else { continue }
            let detail = "app `\(service.app)` has this label, and hops does not know the kind"
            gaps.append(Gap(source: "services", gap: "no verb", name: kind, detail: detail))
        }
    }

    private func operations(in document: Value, of owner: String) throws -> [(id: String, summary: String)] {
        guard let paths = document["paths"]?.members else {
            throw HopsError(.failed, "the OpenAPI document of \(owner) has no paths", hint: "check `hops status`")
        }
        return paths.flatMap { path in
            (path.value.members ?? []).filter { ["get", "put", "post", "patch", "delete"].contains($0.name) }.map {
                ("\($0.name.uppercased()) \(path.name)", $0.value["summary"]?.plainText ?? path.name)
            }
        }
    }

    /// An operation without the names of its path parameters.
    private func shape(_ id: String) -> String {
        id.splitBytes(at: "/").map { $0.hasBytePrefix("{") ? "{}" : $0 }.joined(separator: "/")
    }
}

/// The parts of Hivemind's API that hops calls. A test compares this table with the sources.
private let hivemindEndpoints: KeyValuePairs<String, [EndpointDescription]> = [
    "service discovery": [
        TokenAPI.whoAmI.description, ServiceAPI.list.description, ExternalServiceAPI.list.description,
        TaskAPI.list.description, SessionAPI.create.description, SessionAPI.output.description,
        SessionAPI.writeInput.description,
    ],
    "`hops status`": [SystemAPI.status.description, NodeAPI.list.description, AppAPI.list.description],
    "`hops cluster`": [
        TaskAPI.logs.description, TaskAPI.get.description, AppAPI.get.description, AppAPI.restart.description,
        ServiceAPI.get.description, SystemAPI.why.description, JobAPI.list.description, OperationAPI.get.description,
        NetworkPolicyAPI.listEgress.description,
    ] + Describe.otherKinds.values,
    "`hops metrics`": [MetricsAPI.range.description, TaskAPI.stats.description, AlertAPI.list.description],
    "`hops certs`": [
        SecurityAPI.certificates.description, SecurityAPI.renewCertificates.description, RouteAPI.list.description,
    ],
    "`hops setup`": [
        AppAPI.put.description, AppAPI.delete.description, AppAPI.logs.description, ImageAPI.details.description,
        ImageAPI.blobs.description, ImageAPI.importArchive.description,
    ],
    "`hops registry`": [ImageAPI.list.description],
    "`hops terminal`": [SessionAPI.resize.description, SecretAPI.list.description],
    "`hops deployment`": [
        AppAPI.scale.description, AppAPI.start.description, AppAPI.stop.description, ConfigAPI.delete.description,
    ],
    "`hops spark submit`": [
        JobAPI.create.description, JobAPI.get.description, JobAPI.cancel.description,
        SessionAPI.streamInput.description,
    ],
    "`hops update --check`": [SystemAPI.openAPI.description],
]
