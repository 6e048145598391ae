// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import HTTPAPI
internal import Model
internal import NIOCore

/// What comes out of a session, as frames. Its end, also the client's, is that of the session.
struct SessionStream: BodySource {
    let session: any ContainerSession

    var contentType: String { "application/vnd.hivemind.session" }
    var isEndless: Bool { true }

    func produce(to writer: BodyStreamWriter, limits: RequestLimits) async throws {
        do {
            try await withTaskCancellationHandler {
                while let output = try await session.read() { try await send(SessionFrame(output), writer) }
            } onCancel: {
                Task { [session] in await session.close() }
            }
        } catch  where !Task.isCancelled {
            await session.close()
            return try await send(.failed(of: error), writer)
        } catch {
            await session.close()
            throw error
        }
        await session.close()
    }

    private func send(_ frame: SessionFrame, _ writer: BodyStreamWriter) async throws {
        var bytes: [UInt8] = []
        frame.append(to: &bytes)
        try await writer.write(.init(bytes: bytes))
    }
}
