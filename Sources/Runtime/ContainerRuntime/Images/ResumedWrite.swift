// SPDX-License-Identifier: Apache-2.0
internal import ContainerdAPI
internal import FoundationEssentials
internal import GRPCCore
internal import Model
internal import Synchronization

// containerd keeps a partly written blob for as long as its lease exists, also across restarts.
extension ContentStore {
    /// Gives a blob's bytes from `offset` on. It is not called if all of them are there.
    typealias Remainder = @Sendable (_ offset: Int64, _ sink: Sink) async throws -> Void

    private struct Attempt {
        /// Nil until containerd has said where the blob continues.
        var start: Int64?
        var sourceFailure: (any Error)?
    }

    private final class SharedAttempt: Sendable {
        let value: Mutex<Attempt> = Mutex(Attempt())
    }

    /// gRPC needs a number. The real deadline is that of the pull, for making no progress.
    private static let downloadLimit: Duration = .seconds(30 * 86_400)

    /// Stores a blob unless it is there. It continues an earlier attempt, and leaves its own bytes for the next one.
    /// - Parameter owner: a namespace continues only its own downloads, because its registry may send anything.
    /// - Throws: `digestMismatch` only if `produce` has sent a wrong blob from its first byte on.
    func resume(_ blob: Descriptor, owner: String?, produce: @escaping Remainder) async throws {
        if try await info(blob.digest) != nil, try await hold(blob) { return }
        let reference = claimReference("hivemind-pull-\(owner ?? "")-\(blob.size)-\(blob.digest)")
        defer { releaseReference(reference) }
        var waits = 0
        var hasRestarted = false
        while true {
            let shared = SharedAttempt()
            var failure: any Error
            do {
                try await append(blob, to: reference, shared, produce)
                guard let cause = shared.value.withLock({ $0.sourceFailure }) else { return }
                failure = cause
            } catch { failure = error }
            try Task.checkCancellation()
            let start = shared.value.withLock { $0.start }
            let code = (failure as? RPCError)?.code
            if code == .alreadyExists { return }
            // The writer of a cancelled attempt may still hold the reference.
            if code == .unavailable, start == nil, waits < 25 {
                waits += 1
                try await Task.sleep(for: .milliseconds(200))
                continue
            }
            if code == .failedPrecondition {
                failure = ImageError(
                    .digestMismatch, "the content of blob \(blob.digest) does not match its digest",
                    hint: "the image is corrupt at its source; push or save it again")
            }
            // A power cut can leave files that containerd cannot open again.
            let isUnreadable = start == nil && code != nil && code != .unavailable
            let isCorrupt = (failure as? ImageError)?.reason.code == .digestMismatch
            if isCorrupt || isUnreadable { try await abort(reference) }
            // The wrong bytes may be those of an earlier attempt.
            guard isCorrupt || isUnreadable, start != 0, !hasRestarted else {
                throw failure is ImageError ? failure : RuntimeError.make(failure, doing: "store blob \(blob.digest)")
            }
            hasRestarted = true
        }
    }

    private func append(
        _ blob: Descriptor, to reference: String, _ attempt: SharedAttempt, _ produce: @escaping Remainder
    ) async throws {
        let (starts, announce) = AsyncStream<Int64>.makeStream()
        try await client.stream(ContentRPC.write, timeout: Self.downloadLimit) { writer in
            try await writer.write(.with(.stat, reference, blob))
            guard let start = await starts.first(where: { _ in true }) else { return }
            let end = Mutex(start)
            do {
                if start < blob.size {
                    try await produce(start) { bytes in
                        let offset = end.withLock { $0 }
                        end.withLock { $0 += Int64(bytes.count) }
                        try await Self.send(bytes, at: offset, of: blob, as: reference, to: writer)
                    }
                }
            } catch {
                // Throwing would reset the stream, and containerd would drop the bytes that it has not read yet.
                attempt.value.withLock { $0.sourceFailure = error }
                return
            }
            var commit = Containerd_Services_Content_V1_WriteContentRequest.with(.commit, reference, blob)
            commit.offset = end.withLock { $0 }
            try await writer.write(commit)
        } onResponse: { response in
            defer { announce.finish() }
            for try await message in response.messages where message.action == .stat {
                attempt.value.withLock { $0.start = message.offset }
                announce.yield(message.offset)
            }
        }
    }
}
