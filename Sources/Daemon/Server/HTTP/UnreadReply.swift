// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import NIOCore
internal import Synchronization

/// A large reply that its client has not read yet. It stays in the daemon's memory, so it counts against the caller's share.
package final class UnreadReply: Sendable {
    /// The limit on connections bounds smaller replies.
    private static let smallBytes: Int = 128 << 10
    private static let shareBytesMax: Int = 32 << 20
    private static let unreadBytes: Mutex<[String: Int]> = Mutex([:])

    private let share: String
    private let size: Int

    private init(share: String, size: Int) { (self.share, self.size) = (share, size) }

    deinit {
        let (share, size): (String, Int) = (share, size)
        Self.unreadBytes.withLock { all in all[share] = all[share].flatMap { $0 > size ? $0 - size : nil } }
    }

    /// - Returns: nil for a reply that does not count.
    /// - Throws: `busy`, but never for a share's only unread reply.
    static func counting(_ reply: APIReply, for caller: Caller) throws -> UnreadReply? {
        guard case .bytes(let bytes) = reply.body else { return nil }
        return try counting(size: bytes.readableBytes, for: caller)
    }

    /// For a reply of another protocol. It counts until the last reference to the result ends.
    package static func counting(size: Int, for caller: Caller) throws -> UnreadReply? {
        guard size > smallBytes, let share = caller.shareName else { return nil }
        let fits: Bool = unreadBytes.withLock { all in
            if let own: Int = all[share], own + size > shareBytesMax { return false }
            all[share, default: 0] += size
            return true
        }
        guard fits else {
            throw Problem(
                .busy, "\(caller) has reached its share of unread replies on this node: \(shareBytesMax >> 20) MiB",
                hint: "read the replies to earlier requests, or close their connections")
        }
        return UnreadReply(share: share, size: size)
    }

    /// Waits until the written reply has left the channel's buffer. The idle timeout closes a connection that never reads.
    func waitUntilSent(on channel: any Channel) async throws {
        defer { withExtendedLifetime(self) {} }
        // The write may still be queued on the event loop.
        try await channel.eventLoop.submit {}.get()
        while channel.isActive, !channel.isWritable { try await Task.sleep(for: .milliseconds(10)) }
    }
}
