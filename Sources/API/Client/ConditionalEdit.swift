// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Model

extension Client {
    /// In each round, at least one of the concurrent edits succeeds.
    private static let editAttemptsMax: Int = 30

    /// Reads an object, changes it and writes it back. If another write came in between, it starts again, so both hold.
    /// - Parameter change: gets nil if the object does not exist. It may be called several times.
    package func edit<Current: Codable & Sendable, Body: Codable & Sendable, Reply: Codable & Sendable>(
        _ read: Endpoint<NoBody, Current>, _ write: Endpoint<Body, Reply>, _ parameters: any PathParameter...,
        change: (Current?) async throws -> Body
    ) async throws -> Answer<Reply> {
        var attempt: Int = 1
        while true {
            var current: Current?
            var condition: [String: String] = [:]
            do {
                let reply: APIReply = try await send(request(read.description, parameters))
                current = try decode(reply).value as Current
                condition["If-Match"] = reply.headers["etag"]
            } catch  where error.hasExit(.notFound) {
                condition["If-None-Match"] = "*"
            }
            let body: APIRequest.Body = try .json(try await change(current))
            do {
                return try decode(
                    try await send(request(write.description, parameters, body: body, headers: condition)))
            } catch let error as CLIError
                where error.code == Problem.Code.preconditionFailed.rawValue && attempt < Self.editAttemptsMax
            {
                attempt += 1
            }
        }
    }
}
