// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model
internal import ResourceAPI
internal import ResourcePlan
internal import Store

/// Tells the objects of a release from later objects of the same name.
///
/// A release creates objects only during an operation, and the end of each operation writes its record. So an object that was
/// created after the last write of that record is not the release's.
struct HelmOwnership {
    enum Verdict {
        /// The release's object, or none at all.
        case own
        case replaced
        /// It has changed, and the history that could tell more is no longer kept.
        case unknown
    }

    private let state: StateView
    private let time: Timestamp
    /// Nil after an interrupted operation, which may have created objects after its last write.
    private let index: UInt64?

    init<Value>(after record: StoredRecord<ObjectKey, Value>, wasInterrupted: Bool = false, _ state: StateView) {
        self.state = state
        time = record.updatedAt + (wasInterrupted ? HelmRelease.lockMilliseconds : 0)
        index = wasInterrupted ? nil : record.version
    }

    /// The release without the objects that others have replaced. Those in doubt get `keep`, so that it does not delete them.
    static func release(_ record: StoredRecord<ObjectKey, HelmRelease>, at now: Timestamp, _ state: StateView) throws
        -> HelmRelease
    {
        var release = record.value
        release.inferLimits()
        if let operation = release.operation, operation.expiresAt >= now { return release }
        let ownership = HelmOwnership(after: record, wasInterrupted: release.operation != nil, state)
        var own: [HelmObject] = [], replaced: [HelmObject] = []
        let apps: [ObjectKey] = try release.objects.filter { try $0.kind == .app && ownership.verdict(on: $0) == .own }
            .map { ObjectKey(namespace: $0.namespace, name: $0.name) }
        for var object in release.objects {
            let verdict = try ownership.verdict(onRoute: object, to: apps) ?? ownership.verdict(on: object)
            if verdict == .unknown { object.keep = true }
            if verdict == .replaced { replaced.append(object) } else { own.append(object) }
        }
        (release.objects, release.replaced) = (own, replaced.isEmpty ? nil : replaced)
        return release
    }

    func verdict(on object: HelmObject) throws -> Verdict {
        try isReplaced(object).map { $0 ? .replaced : .own } ?? .unknown
    }

    /// A route follows its app. The daemon may create it after the release's last write, and a user may point it elsewhere.
    /// - Returns: nil if the app does not decide it.
    private func verdict(onRoute object: HelmObject, to apps: [ObjectKey]) throws -> Verdict? {
        guard object.kind == .route, let route = try state.webRoute(WebAddress(described: object.name)) else {
            return nil
        }
        guard apps.contains(route.app) else { return route.version > index ?? .max ? .replaced : nil }
        return try state.routeOwners(route.address).contains(route.app) ? .own : nil
    }

    private func isReplaced(_ object: HelmObject) throws -> Bool? {
        let key = ObjectKey(namespace: object.namespace, name: object.name)
        switch object.kind {
        // An autoscaler is deleted with its app.
        case .app, .autoscaler, .verticalAutoscaler:
            guard let app = try state.app(key) else { return false }
            if isLater(try state.renameTime(of: key) ?? app.createdAt, app.version) { return true }
            // `hivemind up` can take an app over without deleting it.
            return try object.kind == .app
                && state.services(of: key).contains { service in
                    !service.removed && service.spec.labels["com.docker.compose.project"] != nil
                        && service.spec.labels["hivemind.import"] == nil
                }
        // Jobs carry the release's label.
        case .job: return false
        case .schedule: return try state.cron(key).map { isLater($0.createdAt, $0.version) } ?? false
        case .route:
            return try state.webRoute(WebAddress(described: object.name)).map { isLater($0.createdAt, $0.version) }
                ?? false
        case .externalService: return try state.externalService(key).map { isLater($0.createdAt, $0.version) } ?? false
        case .networkPolicy:
            return try state.networkPolicies(namespace: key.namespace).contains {
                $0.key == key && isLater($0.createdAt, $0.version)
            }
                || state.egressPolicies(namespace: key.namespace).contains {
                    $0.key == key && isLater($0.createdAt, $0.version)
                }
        case .networkDefault:
            guard let closed = try state.denyIndex(of: key.namespace, egress: key.name == "egress") else {
                return false
            }
            return index.map { closed > $0 } ?? false
        case .config: return try state.wasCreated(.config, key, after: time, index: index)
        case .secret: return try state.wasCreated(.secret, key, after: time, index: index)
        case .resource:
            guard let resource = try resource(object), let created = resource.createdAt else { return false }
            return isLater(created, resource.version)
        }
    }

    /// The version guards against clocks that differ between nodes.
    private func isLater(_ created: Timestamp, _ version: UInt64?) -> Bool {
        created > time && (version ?? .max) > (index ?? 0)
    }

    private func resource(_ object: HelmObject) throws -> Resource? {
        let parts = object.name.split(separator: "/", maxSplits: 1).map(String.init)
        guard parts.count == 2, let kind = try state.resourceDefinitions().first(where: { $0.isNamed(parts[0]) })
        else { return nil }
        let namespace = kind.scope == .cluster ? nil : object.namespace
        return try state.resource(ResourceKey(definition: kind.name, namespace: namespace, name: parts[1]))?.resource
    }
}
