// SPDX-License-Identifier: Apache-2.0

/// What a node's name server was asked, and what came of it.
public struct NameLookups: Hashable, Codable, Sendable {
    /// A name without a point that a container asked for, and nobody knew.
    public struct Miss: Hashable, Codable, Sendable {
        public var app: ObjectKey
        public var name: String

        public init(app: ObjectKey, name: String) {
            self.app = app
            self.name = name
        }
    }

    /// Since the daemon began, like the next.
    public var questions: Int64 = 0
    /// Questions to which none of the host's name servers said anything.
    public var upstreamFailures: Int64 = 0
    /// Those since one of them last answered; 0 when the last was long ago.
    public var failuresInRow: Int64 = 0
    /// Addresses of the host's name servers.
    public var upstreams: [String] = []
    /// Of the last minutes.
    public var misses: [Miss] = []

    public init() {}
}
