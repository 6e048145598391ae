// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// The objects to examine, and the caller's rights.
package struct FindingScope: Sendable {
    /// The most important first; nil for all apps in `namespace`.
    package var apps: [ObjectKey]?
    /// Nil for all namespaces.
    package var namespace: String?
    /// The only namespace that the caller may read; nil for all.
    package var visibleNamespace: String?
    /// Also examines what belongs to none of the apps.
    package var wholeCluster: Bool = false
    /// The node or task that the question is about.
    package var node: NodeID?
    package var task: TaskID?

    package init(apps: [ObjectKey]? = nil, namespace: String? = nil, visibleNamespace: String?) {
        self.apps = apps
        self.namespace = namespace
        self.visibleNamespace = visibleNamespace
    }

    package func covers(_ app: ObjectKey) -> Bool {
        guard app.namespace == visibleNamespace ?? app.namespace else { return false }
        return apps?.contains(app) == true
            || (apps == nil || wholeCluster) && app.namespace == namespace ?? app.namespace
    }
}

/// A feature's findings for `why`, `doctor` and the alerts.
package struct FindingFeature: Sendable {
    package struct Report: Sendable {
        package var findings: [Finding]
        /// Clauses that `why` adds to its first line about an object.
        package var states: [Finding.Object: [String]] = [:]
        package var unchecked: [String] = []

        package init(_ findings: [Finding] = []) { self.findings = findings }
    }

    /// The kind of object that it checks, as a plural.
    package let name: String
    /// Runs beside the calls to the nodes, with the same deadline.
    package let report: @Sendable (FindingScope, NodeBackend) async throws -> Report

    package init(_ name: String, report: @escaping @Sendable (FindingScope, NodeBackend) async throws -> Report) {
        self.name = name
        self.report = report
    }
}
