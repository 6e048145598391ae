// SPDX-License-Identifier: Apache-2.0
package import Model
package import Orchestrator
package import Replication
package import Store

// The queue is in a pure module, so that the simulation can drive it. These spare controllers an import.
package typealias WorkLimits = Orchestrator.WorkLimits
package typealias NextRun = Orchestrator.NextRun

/// Work that only the leader does, divided by key. `ControllerRunner` runs it during each term in which this node leads.
///
/// The term does not fence effects outside the log, such as HTTP requests, so those must be safe to repeat.
package protocol Controller: Sendable {
    associatedtype Key: Hashable & Sendable
    /// State that the runs of one key share. It is dropped with `NextRun.done` and at the end of the term.
    associatedtype Memory: Sendable = Void

    /// The label in metrics, `why` and `doctor`, in snake case.
    static var name: String { get }
    var limits: WorkLimits { get }

    /// The keys that may have work. Called when a term starts, when the feature level rises, and every ten minutes.
    func allKeys(in state: StateView) throws -> [Key]

    /// The keys that recent writes may concern. All controllers share one read for this, up to 20 times a second, so it
    /// must read only rows that `touched` names.
    func keys(for touched: Touched, in state: StateView) throws -> [Key]

    /// The object that a key is about. Its namespace shares the workers, and `why` shows the key's error for it.
    func subject(of key: Key) -> ControllerSubject

    func makeMemory() -> Memory

    /// Does the work of one key, whose object may be gone. After an error the key runs again with backoff.
    ///
    /// The task is cancelled at the deadline and when the term ends.
    /// - Parameter leader: for `CoreOwner.propose`. It is also the task's authority, which `NodeBackend` uses.
    func reconcile(_ key: Key, _ memory: inout Memory, as leader: Authority) async throws -> NextRun

    /// Called after the last run of a term has returned, to drop state that is kept outside `Memory`.
    func termEnded() async
}

extension Controller {
    package var limits: WorkLimits { WorkLimits() }
    package func termEnded() async {}
}

extension Controller where Memory == Void {
    package func makeMemory() {}
}

/// The key of a controller whose work is not divided.
package struct WholeCluster: Hashable, Sendable {
    package init() {}
}

extension Controller where Key == WholeCluster {
    package func subject(of key: Key) -> ControllerSubject { .cluster }
}

/// The object that a controller's key is about.
package struct ControllerSubject: Hashable, Sendable {
    /// As users call it, such as `app` or `secret`.
    package var kind: String
    /// Nil for an object of the whole cluster.
    package var namespace: String?
    package var name: String?

    package init(kind: String, namespace: String? = nil, name: String? = nil) {
        self.kind = kind
        self.namespace = namespace
        self.name = name
    }

    package init(kind: String, _ key: ObjectKey) { self.init(kind: kind, namespace: key.namespace, name: key.name) }

    package static let cluster: ControllerSubject = ControllerSubject(kind: "cluster")

    package static func app(_ key: ObjectKey) -> ControllerSubject { ControllerSubject(kind: "app", key) }

    /// `why` shows the errors of a namespace for each of its apps.
    package static func namespace(_ name: String) -> ControllerSubject {
        ControllerSubject(kind: "namespace", namespace: name, name: name)
    }
}
