// SPDX-License-Identifier: Apache-2.0
internal import ContainerdAPI
internal import Crypto
internal import FoundationEssentials
internal import GRPCCore
internal import Glibc
internal import Model
internal import SwiftProtobuf
internal import Synchronization
internal import Workers

private let referencesInUse: Mutex<Set<String>> = Mutex([])

/// Two images can share a layer. Their writes need different references, or each would abort the other.
/// The second one does not wait for the first, whose registry may hang.
func claimReference(_ name: String) -> String {
    referencesInUse.withLock { used in
        var (reference, number): (String, Int) = (name, 1)
        while !used.insert(reference).inserted {
            number += 1
            reference = "\(name)-\(number)"
        }
        return reference
    }
}

func releaseReference(_ reference: String) { referencesInUse.withLock { _ = $0.remove(reference) } }

/// Blobs in containerd's content store, by digest.
struct ContentStore: Sendable {
    let client: ContainerdClient

    /// Hands over the next piece of a blob that is being written.
    typealias Sink = @Sendable (_ bytes: [UInt8]) async throws -> Void

    private static let chunkBytesMax = 1 << 20

    /// Size and labels, nil when it is not there.
    func info(_ digest: String) async throws -> Containerd_Services_Content_V1_Info? {
        var request = Containerd_Services_Content_V1_InfoRequest()
        request.digest = digest
        do { return try await client.call(ContentRPC.info, request).info } catch let error as RPCError
            where error.code == .notFound
        {
            return nil
        } catch { throw RuntimeError.make(error, doing: "look up blob \(digest)") }
    }

    /// A document as a whole, checked; nil when it is not there.
    func read(_ digest: String, bytesMax: Int) async throws -> [UInt8]? {
        var request = Containerd_Services_Content_V1_ReadContentRequest()
        request.digest = digest
        do {
            let bytes = try await client.stream(ContentRPC.read, request) { response in
                var bytes: [UInt8] = []
                for try await message in response.messages {
                    bytes += message.data
                    guard bytes.count <= bytesMax else {
                        throw ImageError(.imageInvalid, "blob \(digest) is larger than \(bytesMax) bytes")
                    }
                }
                return bytes
            }
            guard Digest.of(bytes) == digest else {
                throw ImageError(
                    .digestMismatch, "the stored blob \(digest) is corrupt", hint: "remove the image and pull it again")
            }
            return bytes
        } catch let error as RPCError where error.code == .notFound {
            return nil
        } catch let error as ImageError {
            throw error
        } catch { throw RuntimeError.make(error, doing: "read blob \(digest)") }
    }

    /// The file that a blob has or will have. Nil unless containerd is the node's private one.
    func path(of digest: String) -> String? {
        let store = ContainerdConfigFile.contentDirectory(socket: client.address)
        guard Digest.isValid(digest), access(store, F_OK) == 0 else { return nil }
        return "\(store)/blobs/sha256/\(digest.suffix(64))"
    }

    /// Up to `count` bytes from `offset` on, unchecked: fewer only at the blob's end, nil when it is not there.
    func read(_ digest: String, at offset: Int64, count: Int) async throws -> [UInt8]? {
        // The file is much cheaper to read. The first piece comes from containerd, because a deleted blob's file stays a while.
        if offset > 0, let path = path(of: digest),
            let bytes = await Blocking.run({ Self.read(file: path, at: offset, count: count) })
        {
            return bytes
        }
        var request = Containerd_Services_Content_V1_ReadContentRequest()
        request.digest = digest
        request.offset = offset
        request.size = Int64(count)
        do {
            return try await client.stream(ContentRPC.read, request, timeout: .seconds(10), waitingAtMost: .seconds(5))
            { response in
                var bytes: [UInt8] = []
                for try await message in response.messages { bytes += message.data }
                return bytes
            }
        } catch let error as RPCError where error.code == .notFound {
            return nil
        } catch let error as RPCError where error.code == .outOfRange {
            return []
        } catch { throw RuntimeError.make(error, doing: "read blob \(digest)") }
    }

    private static func read(file path: String, at offset: Int64, count: Int) -> [UInt8]? {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, length in
            length = max(0, pread(file, buffer.baseAddress, count, off_t(offset)))
        }
        return bytes.count == count ? bytes : nil
    }

    func write(_ bytes: [UInt8], as descriptor: Descriptor, labels: [String: String]) async throws {
        try await write(descriptor, labels: labels) { sink in try await sink(bytes) }
    }

    /// Stores a blob unless it is there; the labels are set either way.
    ///
    /// Checked here and by containerd: nothing appears under a digest it does not have.
    /// - Parameter produce: gives the bytes in order; runs at most once.
    func write(
        _ descriptor: Descriptor,
        labels: [String: String],
        produce: @escaping @Sendable (_ sink: Sink) async throws -> Void
    ) async throws {
        if try await info(descriptor.digest) != nil, try await hold(descriptor) {
            return try await setLabels(labels, of: descriptor.digest)
        }
        let reference: String = claimReference("hivemind-\(descriptor.digest)")
        defer { releaseReference(reference) }
        try await abort(reference)
        let upload = Upload()
        do {
            try await send(descriptor, labels, as: reference, upload, produce)
        } catch {
            if let error = error as? RPCError, error.code == .alreadyExists {
                return try await setLabels(labels, of: descriptor.digest)
            }
            // containerd keeps what was written so far; it would only cost space. The next write clears it as well.
            try? await abort(reference)
            if let cause = upload.cause, cause is ImageError || cause is CancellationError { throw cause }
            throw RuntimeError.make(error, doing: "store blob \(descriptor.digest)")
        }
    }

    /// One call: what is coming, the bytes, and their end, with which containerd checks and keeps them.
    private func send(
        _ descriptor: Descriptor, _ labels: [String: String], as reference: String, _ upload: Upload,
        _ produce: @escaping @Sendable (_ sink: Sink) async throws -> Void
    ) async throws {
        try await client.stream(ContentRPC.write, timeout: .seconds(1800)) { writer in
            try await writer.write(.with(.stat, reference, descriptor))
            try await upload.noting {
                try await produce { bytes in
                    let start = upload.take(bytes)
                    try await upload.sending {
                        try await Self.send(bytes, at: start, of: descriptor, as: reference, to: writer)
                    }
                }
                try upload.check(descriptor)
            }
            var commit = Containerd_Services_Content_V1_WriteContentRequest.with(.commit, reference, descriptor)
            commit.offset = descriptor.size
            commit.labels = labels
            try await writer.write(commit)
        } onResponse: { response in
            // A commit is answered twice by some versions: the end of the stream counts.
            for try await _ in response.messages {}
        }
    }

    static func send(
        _ bytes: [UInt8], at offset: Int64, of blob: Descriptor, as reference: String,
        to writer: RPCWriter<Containerd_Services_Content_V1_WriteContentRequest>
    ) async throws {
        for from in stride(from: 0, to: bytes.count, by: chunkBytesMax) {
            var message = Containerd_Services_Content_V1_WriteContentRequest.with(.write, reference, blob)
            message.offset = offset + Int64(from)
            message.data = Data(bytes[from..<min(from + chunkBytesMax, bytes.count)])
            try await writer.write(message)
        }
    }

    /// Adds a blob that is there to the lease of the call: it stays, also when the image goes that had it.
    /// - Returns: false when it went a moment ago.
    func hold(_ descriptor: Descriptor) async throws -> Bool {
        guard ContainerdClient.lease != nil else { return true }
        let reference: String = claimReference("hivemind-hold-\(descriptor.digest)")
        defer { releaseReference(reference) }
        do {
            // containerd leases what somebody asks to write and it has.
            try await client.stream(ContentRPC.write) { writer in
                try await writer.write(.with(.stat, reference, descriptor))
            } onResponse: { response in
                for try await _ in response.messages {}
            }
        } catch let error as RPCError where error.code == .alreadyExists {
            return true
        } catch { throw RuntimeError.make(error, doing: "lease blob \(descriptor.digest)") }
        try await abort(reference)
        return false
    }

    func setLabels(_ labels: [String: String], of digest: String) async throws {
        guard !labels.isEmpty else { return }
        var request = Containerd_Services_Content_V1_UpdateRequest()
        request.info.digest = digest
        request.info.labels = labels
        request.updateMask.paths = labels.keys.sorted().map { "labels.\($0)" }
        let call = request
        _ = try await explaining("label blob \(digest)") { try await client.call(ContentRPC.update, call) }
    }

    /// Forgets a half written blob; its writer may have died a moment ago and still hold it.
    func abort(_ reference: String) async throws {
        var request = Containerd_Services_Content_V1_AbortRequest()
        request.ref = reference
        for attempt in 1... {
            do {
                _ = try await client.call(ContentRPC.abort, request)
                return
            } catch let error as RPCError where error.code == .notFound {
                return
            } catch let error as RPCError where (error.code == .unavailable || error.code == .unknown) && attempt < 5 {
                // A writer that is still closing can add a file to the folder that containerd is deleting.
                try await Task.sleep(for: .milliseconds(200))
            } catch { throw RuntimeError.make(error, doing: "discard a partially written blob") }
        }
    }

    /// How far a blob has come, and why it went no further.
    private final class Upload: Sendable {
        private struct Progress {
            var offset: Int64 = 0
            var hash = SHA256()
            /// What the source threw: gRPC shows it only as a cancelled call.
            var failure: (any Error)?
            /// When containerd ends the call the source fails too, but only containerd's answer says why.
            var isRefused = false
        }

        private let progress = Mutex(Progress())

        /// Why the source gave no more; nil when it was containerd that took no more.
        var cause: (any Error)? { progress.withLock { $0.isRefused ? nil : $0.failure } }

        /// - Returns: where these bytes begin.
        func take(_ bytes: [UInt8]) -> Int64 {
            progress.withLock { progress in
                defer { progress.offset += Int64(bytes.count) }
                progress.hash.update(data: bytes)
                return progress.offset
            }
        }

        func noting(_ body: () async throws -> Void) async throws {
            do { try await body() } catch {
                progress.withLock { $0.failure = error }
                throw error
            }
        }

        func sending(_ body: () async throws -> Void) async throws {
            do { try await body() } catch {
                progress.withLock { $0.isRefused = true }
                throw error
            }
        }

        func check(_ descriptor: Descriptor) throws(ImageError) {
            let (offset, digest) = progress.withLock { ($0.offset, Digest.text($0.hash.finalize())) }
            guard offset == descriptor.size, digest == descriptor.digest else {
                throw ImageError(
                    .digestMismatch,
                    "blob \(descriptor.digest) failed verification: received \(offset) of \(descriptor.size) bytes, "
                        + "with digest \(digest)", hint: "the image is corrupt at its source; push or save it again")
            }
        }
    }
}

extension Containerd_Services_Content_V1_WriteContentRequest {
    static func with(
        _ action: Containerd_Services_Content_V1_WriteAction, _ reference: String, _ descriptor: Descriptor
    ) -> Self {
        var request = Self()
        request.action = action
        request.ref = reference
        request.total = descriptor.size
        request.expected = descriptor.digest
        return request
    }
}
