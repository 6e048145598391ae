// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsModel

/// Maps HTTP requests to an operation.
struct Route: Sendable {
    let info: OperationInfo
    private let segments: [String]
    /// The name of the parameter, for each segment that is one.
    private let parameters: [String?]
    private let properties: [Schemas.Property]?

    init(_ info: OperationInfo, schemas: Schemas) {
        self.info = info
        segments = info.path.splitBytes(at: "/")
        parameters = segments.map { $0.hasBytePrefix("{") ? String($0.dropFirst().dropLast()) : nil }
        properties = schemas.properties(of: info.requestType)
    }

    /// Merges the path, the query and the body into the operation's request.
    /// - Throws: for an unknown or repeated key. Ignoring a misspelt `version` could delete the wrong thing.
    func arguments(of request: RequestHead, body: [UInt8]) throws -> Value {
        guard var members = body.isEmpty ? [] : try Value(json: body).members else {
            throw HopsError(.invalid, "the body must be a JSON object")
        }
        for (name, text) in zip(parameters, request.segments) {
            guard let name else { continue }
            members.removeAll { $0.name == name && $0.value.plainText == text }
            members.append(.init(name, .text(text)))
        }
        for (name, pairs) in Dictionary(grouping: request.query, by: \.name) where name != "project" {
            let property = properties?.first { $0.name == name }
            let values = try pairs.map { property?.holdsObjects == true ? try Value(json: $0.value) : .text($0.value) }
            members += (property?.isList == true ? [.list(values)] : values).map { .init(name, $0) }
        }
        guard let properties else { return .object(members) }
        var seen: Set<String> = []
        for member in members {
            guard properties.contains(where: { $0.name == member.name }) else {
                throw HopsError(
                    .invalid, "\(info.id) has no parameter `\(member.name.prefix(100))`",
                    hint: HopsError.hint(for: member.name, among: properties.map(\.name)))
            }
            guard seen.insert(member.name).inserted else {
                throw HopsError(.invalid, "`\(member.name)` is given more than once")
            }
        }
        // A query cannot spell an empty list.
        for property in properties where property.isRequired && !seen.contains(property.name) && property.isList {
            if body.isEmpty { members.append(.init(property.name, .list([]))) }
        }
        return .object(members)
    }

    fileprivate func matches(_ path: [String]) -> Bool {
        segments.count == path.count
            && path.indices.reversed().allSatisfy { parameters[$0] != nil || segments[$0] == path[$0] }
    }
}

struct Routes: Sendable {
    /// By the segment after `/v1`. A route with a fixed segment comes before one with a parameter there.
    private let table: [String: [Route]]

    init(_ operations: [OperationInfo]) {
        let schemas = Schemas()
        let routes = operations.sorted { $0.path < $1.path }.map { Route($0, schemas: schemas) }
        table = Dictionary(grouping: routes) { $0.info.path.splitBytes(at: "/").dropFirst().first ?? "" }
    }

    /// The routes of a path, one for each method.
    func routes(for path: [String]) -> [Route] {
        path.count < 2 ? [] : table[path[1]]?.filter { $0.matches(path) } ?? []
    }
}
