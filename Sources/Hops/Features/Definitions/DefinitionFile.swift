// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Compose
internal import HopsModel
internal import HopsViews

private typealias Node = Compose.Value

extension Definitions {
    /// Parses the YAML of `hops apply`. The keys have the names of the options of `fg create` and `fv create`.
    /// - Parameter source: returns the text of a file with functions.
    public init(yaml: String, file: String, source: (String) throws -> String) throws {
        let documents: [Node]
        do { documents = try PlainDocuments.read(Array(yaml.utf8), file: file) } catch {
            let fault = error.faults.first
            throw HopsError(
                .invalid, "\(fault?.place?.description ?? file): \(fault?.message ?? "invalid YAML")", hint: fault?.hint
            )
        }
        var (groups, functions, views) = ([CreateGroupRequest](), [CreateFunctionsRequest](), [CreateViewRequest]())
        for document in documents where !document.isNull {
            let root = try Entry(document, keys: ["groups", "functions", "views"])
            groups += try root.list("groups").map(Self.group)
            views += try root.list("views").map(Self.view)
            for node in try root.list("functions") {
                let entry = try Entry(node, keys: ["file", "version"])
                let code = try entry.required("file") { try source($0) }
                functions.append(CreateFunctionsRequest(sourceCode: code, version: try entry.version()))
            }
        }
        guard !(groups.isEmpty && functions.isEmpty && views.isEmpty) else {
            throw HopsError(.invalid, "`\(file)` defines nothing", hint: "add `groups`, `functions` or `views`")
        }
        self.init(groups: groups, functions: functions, views: views)
    }

    private static func group(_ node: Node) throws -> CreateGroupRequest {
        let entry = try Entry(
            node,
            keys: [
                "name", "version", "description", "features", "primary_key", "event_time", "time_unit", "partition_key",
                "embeddings", "online", "ttl", "checks", "warnings",
            ])
        var request = CreateGroupRequest(
            name: try entry.required("name") { try Name.normalized($0, of: FeatureGroup.kind) },
            primaryKey: try entry.texts("primary_key") { try Name.list([$0], of: "feature") })
        guard !request.primaryKey.isEmpty else { throw failure(at: node, "`primary_key` is missing") }
        (request.version, request.description) = try (entry.version(), entry.description())
        // A feature is `NAME: TYPE` in a mapping or a list, or `NAME:TYPE` as on the command line.
        request.features = try entry.list("features", acceptsOne: true).flatMap { item in
            let pairs = item.map?.entries.map { (key: $0.key + ":", value: $0.value) } ?? [(key: "", value: item)]
            return try pairs.flatMap { key, value in
                try read(value) { try Feature.list(parsing: [key + $0]).map { Field($0.name, $0.type) } }
            }
        }
        request.eventTime = try entry.text("event_time") { $0 }
        request.timeUnit = try entry.text("time_unit") { try TimeUnit(parsing: $0) }
        request.partitionKey = try entry.texts("partition_key") { try Name.list([$0], of: "feature") }
        request.embeddings = try entry.texts("embeddings") { [try Embedding(parsing: $0)] }
        let cleared = CreateGroupRequest.Setting.allCases.filter { entry.isCleared($0.rawValue) }
        request.cleared = cleared.nonEmpty
        if !cleared.contains(.ttl) { request.ttlSeconds = try entry.text("ttl") { try parseSeconds($0) } }
        request.onlineEnabled = try entry.text("online") { text in
            guard let flag = ["true": true, "yes": true, "false": false, "no": false][text.lowercased()] else {
                throw HopsError(.invalid, "`online` must be true or false")
            }
            return flag
        }
        request.checks =
            try entry.texts("checks") { [Check($0, .reject)] } + entry.texts("warnings") { [Check($0, .warn)] }
        return request
    }

    private static func view(_ node: Node) throws -> CreateViewRequest {
        let entry = try Entry(
            node,
            keys: [
                "name", "version", "description", "feature_group", "joins", "windows", "request", "features", "labels",
                "transformations",
            ])
        var request = CreateViewRequest(
            name: try entry.required("name") { try Name.normalized($0, of: FeatureView.kind) },
            featureGroup: try entry.required("feature_group") { try Reference(parsing: $0) })
        (request.version, request.description) = try (entry.version(), entry.description())
        request.joins = try entry.texts("joins") { [$0] }
        request.windows = try entry.texts("windows") { [$0] }
        request.requestValues = try entry.texts("request") { [$0] }
        request.features = try entry.texts("features") { [$0] }
        request.labels = try entry.texts("labels") { [$0] }
        request.transformations = try entry.texts("transformations") { [$0] }
        return request
    }
}

/// A mapping with known keys. Its errors name the file and the line.
private struct Entry {
    private let node: Node

    init(_ node: Node, keys: [String]) throws {
        guard let map = node.map else {
            throw failure(at: node, "expected a mapping", hint: "its keys are: " + keys.joined(separator: ", "))
        }
        // Keys that start with `x-` hold anchors and notes, as in Compose files.
        if let (key, value) = map.entries.first(where: { !keys.contains($0.key) && !$0.key.hasBytePrefix("x-") }) {
            throw failure(at: value, "unknown key `\(key.prefix(100))`", hint: HopsError.hint(for: key, among: keys))
        }
        self.node = node
    }

    func list(_ key: String, acceptsOne: Bool = false) throws -> [Node] {
        guard let value = node[key], !value.isNull else { return [] }
        guard let list = value.list ?? (acceptsOne ? [value] : nil) else {
            throw failure(at: value, "`\(key)` must be a list", hint: "start each item with `- `")
        }
        return list
    }

    func text<T>(_ key: String, _ parse: (String) throws -> T) throws -> T? {
        guard let value = node[key], !value.isNull else { return nil }
        return try read(value, parse)
    }

    func required<T>(_ key: String, _ parse: (String) throws -> T) throws -> T {
        guard let value = try text(key, parse) else { throw failure(at: node, "`\(key)` is missing") }
        return value
    }

    /// A list, or one text.
    func texts<T>(_ key: String, _ parse: (String) throws -> [T]) throws -> [T] {
        try list(key, acceptsOne: true).flatMap { try read($0, parse) }
    }

    /// Whether the file says that a setting has no value, which differs from leaving it out.
    func isCleared(_ key: String) -> Bool {
        guard let value = node[key] else { return false }
        return value.isNull || value.list?.isEmpty == true || (key == "ttl" && value.text == "none")
    }

    func description() throws -> String? { isCleared("description") ? "" : try text("description") { $0 } }

    func version() throws -> Int? {
        try text("version") { text in
            guard let version = Int(text) else { throw HopsError(.invalid, "`version` must be a whole number") }
            try Name.checkVersion(version)
            return version
        }
    }
}

private func read<T>(_ node: Node, _ parse: (String) throws -> T) throws -> T {
    guard let text = node.text ?? node.integer.map({ String($0) }) ?? node.bool.map({ String($0) }) else {
        throw failure(at: node, "expected text", hint: "put quotes around a number, and around text with `: `")
    }
    do { return try parse(text) } catch let error as HopsError {
        throw HopsError(error.code, "\(node.place): \(error.message)", hint: error.hint)
    }
}

private func failure(at node: Node, _ message: String, hint: String? = nil) -> HopsError {
    HopsError(.invalid, "\(node.place): \(message)", hint: hint)
}
