// SPDX-License-Identifier: Apache-2.0
internal import HTTPClient
internal import Model
internal import Synchronization

/// A layer holds one of the 64 streams to containerd while it is downloaded, and its registry decides for how long.
/// These slots leave streams for other namespaces and for all other calls.
enum LayerSlots {
    private static let limit: SharedLimit = SharedLimit(unreserved: 16, total: 56)
    private static let holders: Mutex<[String]> = Mutex([])

    /// Waits until the task is cancelled.
    /// - Parameter waiting: called repeatedly while other downloads have the slots.
    static func use(waiting: () -> Void, _ body: () async throws -> Void) async throws {
        let share: String = HTTPClient.share ?? ""
        while !take(for: share) {
            waiting()
            try await Task.sleep(for: .milliseconds(50))
        }
        defer { holders.withLock { all in if let index = all.firstIndex(of: share) { all.remove(at: index) } } }
        try await body()
    }

    private static func take(for share: String) -> Bool {
        holders.withLock { all in
            guard limit.allowsAnother(for: share, among: all) else { return false }
            all.append(share)
            return true
        }
    }
}
