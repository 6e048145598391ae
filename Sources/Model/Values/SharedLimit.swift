// SPDX-License-Identifier: Apache-2.0

/// A limit that all namespaces share, and that a few of them cannot use up.
///
/// Any namespace may use the first part. The rest is reserved: a namespace gets more only while it has at most a tenth of
/// what is still free, and its first unit as long as anything is free.
public struct SharedLimit: Hashable, Sendable {
    /// The part that one namespace may use alone.
    public let unreserved: Int
    public let total: Int

    public init(unreserved: Int, total: Int) {
        self.unreserved = unreserved
        self.total = total
    }

    /// - Parameters:
    ///   - own: the amount that the namespace has already.
    ///   - used: the amount that all namespaces have already.
    public func allows(_ added: Int = 1, own: Int, used: Int) -> Bool {
        let free: Int = total - used - added
        return used + added <= unreserved || free >= 0 && (own + added == 1 || own + added <= free / 10)
    }

    /// - Parameter holders: the namespace of each unit in use.
    public func allowsAnother(for namespace: String, among holders: [String]) -> Bool {
        allows(own: holders.count { $0 == namespace }, used: holders.count)
    }
}
