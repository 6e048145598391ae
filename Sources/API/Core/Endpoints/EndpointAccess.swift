// SPDX-License-Identifier: Apache-2.0

/// The permission that an endpoint requires. The daemon's `Authorization` maps each verb and kind to a role.
public enum EndpointAccess: Sendable {
    public enum Verb: String, Sendable { case read, write }

    /// The kinds of resource, under the names that `can-i` accepts.
    public enum Kind: String, Sendable, CaseIterable {
        case app, service, task, operation, volume, config, secret, event, job, cron, timeline, alert, route
        case policy, quota
        /// Rules about the models and images that may be installed and deployed.
        case admission
        /// Custom resources, and the definitions of their kinds.
        case resource, definition
        /// App templates and their sources.
        case template
        case why
        case image, login
        /// Disk usage and pruning, which cover all namespaces.
        case disk
        /// Programs and files in containers, and their ports.
        case exec, forward
        case node, status, cluster, network, identity
        case query, metrics
        /// CPU and memory profiles of a daemon.
        case profile
        case membership, security, snapshot, token, fleet
        case other
    }

    /// No token is required.
    case `public`
    case read(Kind)
    case write(Kind)
    /// The endpoint does the work of another one under a second path, and requires the same permission.
    indirect case aliasOf(EndpointDescription)

    /// The verb and kind that the caller must be allowed; nil for a public endpoint.
    public var subject: (verb: Verb, kind: Kind)? {
        switch self {
        case .public: nil
        case .read(let kind): (.read, kind)
        case .write(let kind): (.write, kind)
        case .aliasOf(let other): other.access.subject
        }
    }
}
