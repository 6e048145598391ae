// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsCluster
public import HopsModel

/// The OpenAPI 3.1 description of a server with these operations.
public func makeOpenAPIDocument(_ operations: [OperationInfo]) -> Value {
    let schemas = Schemas()
    let paths = Dictionary(grouping: operations, by: \.path).sorted { $0.key < $1.key }.map { path, operations in
        Value.Member(path, .object(operations.map { .init($0.method.rawValue.lowercased(), describe($0, schemas)) }))
    }
    let summary =
        "A feature store and model registry. A server without API keys needs no authentication. "
        + "Operations with `x-access: write` need a write key."
    return [
        "openapi": .text("3.1.0"),
        "info": ["title": .text("hops"), "version": .text(hopsVersion), "description": .text(summary)],
        "security": .list([["key": .list([])]]),
        "paths": .object(paths),
        "components": [
            "schemas": .object(schemas.components.sorted { $0.name < $1.name }),
            "securitySchemes": ["key": .schema("http", ["scheme": .text("bearer")])],
        ],
    ]
}

private func describe(_ operation: OperationInfo, _ schemas: Schemas) -> Value {
    func content(_ type: any Decodable.Type) -> Value { json(schemas.describe(type).schema) }
    func response(_ status: String, _ description: String, _ content: Value) -> Value.Member {
        .init(status, ["description": .text(description), "content": content])
    }
    let binary: Value = ["application/octet-stream": .object([])]
    let (isUpload, isDownload) = (
        operation.id == ServerOperations.upload.info.id, operation.id == ServerOperations.download.info.id
    )
    let segments = operation.path.splitBytes(at: "/")
    let all = schemas.properties(of: operation.requestType) ?? []
    let others = all.filter { !segments.contains("{\($0.name)}") }
    let hasBody = [.post, .put].contains(operation.method)

    var parameters = segments.filter { $0.hasBytePrefix("{") }.map { segment in
        let name = String(segment.dropFirst().dropLast())
        return parameter(name, in: "path", all.first { $0.name == name }?.schema ?? .schema("string"), isRequired: true)
    }
    if !hasBody || isUpload {
        parameters += others.map { parameter($0.name, in: "query", $0.schema, isRequired: $0.isRequired && !$0.isList) }
    }
    parameters.append(parameter("Hops-Project", in: "header", .schema("string", ["default": .text("default")])))
    var responses = [response("200", "Success", isDownload ? binary : content(operation.replyType))]
    if operation.jobType != nil {
        let examples = Value.list([.text("respond-async"), .text("respond-async, wait=20")])
        parameters.append(parameter("Prefer", in: "header", .schema("string", ["examples": examples])))
    }
    if operation.jobType != nil || operation.id == ServerOperations.run.info.id {
        responses.append(response("202", "Still running; request the URL in `Location`", content(PendingRun.self)))
    }
    responses.append(response("default", "Error", content(HopsError.self)))

    let words = segments.dropFirst().map { $0.hasBytePrefix("{") ? "by_" + $0.dropFirst().dropLast() : $0 }
    let identifier = ([operation.method.rawValue.lowercased()] + words).joined(separator: "_")
    var members: [Value.Member] = [
        .init("operationId", .text(identifier.replacingBytes("-", with: "_"))),
        .init("summary", .text(operation.summary)), .init("tags", .list(words.prefix(1).map(Value.text))),
        .init("x-access", .text(operation.access == .read ? "read" : "write")), .init("parameters", .list(parameters)),
    ]
    if isUpload || (hasBody && !others.isEmpty) {
        let body = isUpload ? binary : json(.objectSchema(others, ["additionalProperties": .bool(false)]))
        members.append(.init("requestBody", ["required": .bool(true), "content": body]))
    }
    if operation.id == ServerOperations.health.info.id { members.append(.init("security", .list([]))) }
    return .object(members + [.init("responses", .object(responses))])
}

private func json(_ schema: Value) -> Value { ["application/json": ["schema": schema]] }

private func parameter(_ name: String, in place: String, _ schema: Value, isRequired: Bool = false) -> Value {
    ["name": .text(name), "in": .text(place), "required": .bool(isRequired), "schema": schema]
}
