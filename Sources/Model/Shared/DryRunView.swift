// SPDX-License-Identifier: Apache-2.0

/// The answer to a write with `?dry_run=true`: what it would do to the objects of the cluster.
public struct DryRunView: Codable, Hashable, Sendable {
    public struct Item: Codable, Hashable, Sendable {
        /// `app`, `volume`, `route` and so on.
        public var kind: String
        /// Nil for what belongs to the cluster as a whole.
        public var namespace: String?
        public var name: String
        /// `created`, `updated` or `deleted`.
        public var change: String

        public init(kind: String, namespace: String?, name: String, change: String) {
            self.kind = kind
            self.namespace = namespace
            self.name = name
            self.change = change
        }
    }

    /// Always true: tells it from the answer to a write that was made.
    public var dryRun: Bool
    public var changes: [Item]

    public init(changes: [Item]) {
        dryRun = true
        self.changes = changes
    }
}
