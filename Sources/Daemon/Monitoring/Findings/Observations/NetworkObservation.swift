// SPDX-License-Identifier: Apache-2.0
package import Model

/// The sockets and traffic of the tasks on one node. Times are by that node's clock.
package struct NetworkObservation: Codable, Sendable {
    package struct Listener: Hashable, Codable, Sendable {
        package enum Scope: String, Codable, Sendable { case reachable, ipv6Only, loopback }

        package var port: HostPort
        package var scope: Scope
        /// Connections that the program has not accepted, and whether the kernel drops further ones.
        package var queued: Int = 0
        package var isQueueFull: Bool = false
        /// The longest wait for `accept`, and the longest wait of an accepted request for the first byte of an answer.
        package var unacceptedMilliseconds: Int64 = 0
        package var unansweredMilliseconds: Int64 = 0

        package init(_ port: HostPort, _ scope: Scope = .reachable) {
            self.port = port
            self.scope = scope
        }
    }

    package struct Sockets: Hashable, Codable, Sendable {
        package var listeners: [Listener]
        /// Failed connection attempts in the task's network namespace.
        package var connectFailures: Int64?

        package init(_ listeners: [Listener], connectFailures: Int64? = nil) {
            self.listeners = listeners
            self.connectFailures = connectFailures
        }
    }

    /// The calls of a task to one port. The destination is a virtual IP only if the service had no endpoint.
    package struct Calls: Hashable, Codable, Sendable {
        package enum Outcome: String, Codable, Sendable { case refused, unanswered, answered }

        package var source: IPv4Address
        package var destination: IPv4Address
        package var port: HostPort
        package var outcome: Outcome
        package var count: Int64
        /// The time of the last refusal. For other outcomes it is the time of the observation.
        package var at: Timestamp

        package init(
            _ outcome: Outcome, from source: IPv4Address, to destination: IPv4Address, port: HostPort, count: Int64,
            at: Timestamp
        ) {
            self.outcome = outcome
            self.source = source
            self.destination = destination
            self.port = port
            self.count = count
            self.at = at
        }
    }

    /// A host name that a task could not resolve.
    package struct Miss: Hashable, Codable, Sendable {
        package var source: IPv4Address
        package var name: String
        /// False if no DNS server answered, so that the name may exist.
        package var isDenied: Bool
        package var firstAt: Timestamp
        package var at: Timestamp

        package init(_ name: String, by source: IPv4Address, isDenied: Bool, firstAt: Timestamp, at: Timestamp) {
            self.name = name
            self.source = source
            self.isDenied = isDenied
            self.firstAt = firstAt
            self.at = at
        }
    }

    /// A request that the node's proxy passed on.
    package struct Request: Hashable, Codable, Sendable {
        package var at: Timestamp
        package var status: Int?
        package var fault: WebRequestFault?
        /// A hash of the method and the URL, which may hold a secret.
        package var target: UInt64
        /// The app and the task that answered, if known.
        package var app: String?
        package var task: TaskID?

        package init(at: Timestamp, status: Int?, fault: WebRequestFault?, target: UInt64, app: String?, task: TaskID?)
        {
            self.at = at
            self.status = status
            self.fault = fault
            self.target = target
            self.app = app
            self.task = task
        }
    }

    /// A request from another proxy that the node's proxy redirected to HTTPS.
    package struct Bounce: Hashable, Codable, Sendable {
        package var at: Timestamp
        package var client: String
        package var scheme: WebRequest.ForwardedScheme
        /// As in `Request`.
        package var target: UInt64

        package init(at: Timestamp, client: String, scheme: WebRequest.ForwardedScheme, target: UInt64) {
            self.at = at
            self.client = client
            self.scheme = scheme
            self.target = target
        }
    }

    /// The sockets of the examined tasks, and of tasks that they may call.
    package var sockets: [TaskID: Sockets] = [:]
    package var calls: [Calls] = []
    package var misses: [Miss] = []
    /// The last ones of each route to the examined apps.
    package var requests: [WebAddress: [Request]] = [:]
    /// The same for redirects.
    package var bounces: [WebAddress: [Bounce]]?
    /// The broken paths to other nodes.
    package var paths: [PathDiagnosis] = []
    /// Published ports at which a client was refused.
    package var refusedPorts: [HostPort] = []

    package init() {}
}
