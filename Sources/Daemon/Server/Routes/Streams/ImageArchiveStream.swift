// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import ClusterAdmin
internal import HTTPAPI
internal import Model
internal import NIOCore

/// Images as the body of an answer. In memory is one piece of a layer.
extension ImageArchiveStream: BodySource {
    private static let chunkBytes: Int64 = 1 << 20

    var contentType: String { "application/x-tar" }
    var isEndless: Bool { false }

    func produce(to writer: BodyStreamWriter, limits: RequestLimits) async throws {
        for part in parts {
            switch part {
            case .bytes(let bytes): try await writer.write(ByteBuffer(bytes: bytes))
            case .blob(let digest, let size):
                var offset: Int64 = 0
                while offset < size {
                    let count = Int(min(Self.chunkBytes, size - offset))
                    guard let bytes = try await read(digest, offset, count), bytes.count == count else {
                        // The answer is left unfinished, which tells the client.
                        throw Problem(.notFound, "blob \(digest) was removed while its image was being saved")
                    }
                    try await writer.write(ByteBuffer(bytes: bytes))
                    offset += Int64(count)
                }
            }
        }
    }
}
