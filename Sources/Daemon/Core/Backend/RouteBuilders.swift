// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import HTTPAPI
package import HTTPTypes

/// A list with the index of the state that it was read from.
package protocol IndexedList: Encodable {
    var index: UInt64 { get }
}

extension ItemList: IndexedList {}
extension NodesList: IndexedList {}
extension TaskListView: IndexedList {}

// The usual kinds of route. A handler returns a value, and the builder adds the status, `Hivemind-Index` and `ETag`.
// `put` and `delete` accept dry runs by default, so their handlers must not change anything before their first write.
// Any other route uses the initializers of `Route`.
extension Route {
    package typealias Handler<Value> = @Sendable (APIRequest) async throws -> Value

    /// Replies with a list.
    /// - Parameter reads: nil if the list does not come from the cluster's state.
    package static func list<Body, Reply: IndexedList>(
        _ endpoint: Endpoint<Body, Reply>, isImageWork: Bool = false, reads: ReadConsistency? = .local,
        _ read: @escaping Handler<Reply>
    ) -> Route {
        Route(endpoint, isImageWork: isImageWork, reads: reads) { request in
            let list = try await read(request)
            return try .json(list, index: list.index)
        }
    }

    /// Replies with one object.
    /// - Parameter version: returns the object's `ETag`.
    package static func get<Body, Reply: Encodable>(
        _ endpoint: Endpoint<Body, Reply>, reads: ReadConsistency = .linearizable,
        version: (@Sendable (Reply) -> UInt64)? = nil, _ read: @escaping Handler<Reply>
    ) -> Route {
        Route(endpoint, reads: reads) { request in
            // The index is read first, so that the object is at least as new.
            let index = request.appliedIndex
            let object = try await read(request)
            return try .json(object, index: index, version: version?(object))
        }
    }

    /// Creates or replaces an object, and replies with 201 or 200.
    /// - Parameter version: returns the object's `ETag`.
    package static func put<Body, Reply: Encodable>(
        _ endpoint: Endpoint<Body, Reply>, isImageWork: Bool = false, dryRun: DryRun.Support = .supported,
        version: (@Sendable (Reply) -> UInt64)? = nil, _ write: @escaping Handler<Written<Reply>>
    ) -> Route {
        Route(endpoint, isImageWork: isImageWork, dryRun: dryRun) { request in
            let written = try await write(request)
            return try .json(
                written.value, written.created ? .created : .ok, index: written.index, version: version?(written.value))
        }
    }

    /// Deletes an object, and replies with 204.
    /// - Parameter write: returns the index of its write.
    package static func delete<Body>(
        _ endpoint: Endpoint<Body, NoBody>, dryRun: DryRun.Support = .supported, _ write: @escaping Handler<UInt64>
    ) -> Route {
        Route(endpoint, dryRun: dryRun) { request in APIReply(.noContent, index: try await write(request)) }
    }

    /// Performs an action, and replies with its result and the index that the state has afterwards.
    package static func perform<Body, Reply: Encodable>(
        _ endpoint: Endpoint<Body, Reply>, status: HTTPResponse.Status = .ok, isImageWork: Bool = false,
        dryRun: DryRun.Support = .unsupported, _ work: @escaping Handler<Reply>
    ) -> Route {
        Route(endpoint, isImageWork: isImageWork, dryRun: dryRun) { request in
            let result = try await work(request)
            return try .json(result, status, index: request.appliedIndex)
        }
    }
}
