// SPDX-License-Identifier: Apache-2.0
internal import HTTPClient
internal import Model

/// Reads an object from its beginning to its end. Where the connection breaks, another one goes on.
actor BucketObject {
    /// In a row, without a byte between them.
    private static let breaksMax = 5

    private let client: BucketClient
    private let name: String
    private var body: HTTPBody.AsyncIterator?
    private var tag: String?
    private var offset: Int64 = 0
    private var size: Int64?
    private var breaks = 0

    init(_ name: String, in client: BucketClient) { (self.name, self.client) = (name, client) }

    /// Nil at the end.
    func next() async throws -> [UInt8]? {
        while true {
            if offset > 0, offset == size { return nil }
            do {
                if body == nil { try await open() }
                guard var iterator = body else { return nil }
                guard let bytes = try await iterator.next() else { return nil }
                offset += Int64(bytes.count)
                breaks = 0
                return bytes
            } catch let error as HTTPError {
                if error.code == .cancelled { throw CancellationError() }
                breaks += 1
                guard error.isTransient, breaks <= Self.breaksMax else {
                    throw Problem(.timeout, "`\(client.path(name))`: \(error.message)", hint: error.hint)
                }
                body = nil
                try await client.pause(.seconds(breaks))
            } catch { throw client.problem(error, name) }
        }
    }

    private func open() async throws {
        let stream = try await client.read(name, from: offset, tag: tag)
        tag = stream.headers["ETag"]
        if offset == 0 { size = stream.headers["Content-Length"].flatMap { Int64($0) } }
        body = stream.body.makeAsyncIterator()
    }
}
