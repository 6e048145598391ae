// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

// Reads from the state which services write where.
extension StateView {
    /// The services of an app, as if none were stopped.
    func writingServices(of key: ObjectKey) throws -> [WritingService] {
        let specs: [ServiceSpec] = try services(of: key).filter { !$0.removed }.map(\.deployed)
        guard specs.contains(where: \.writesSharedFiles) else {
            return specs.map { WritingService($0, of: key, among: specs) }
        }
        let rules: [AutoscalerRow] = try autoscalers(of: key)
        let isJob: Bool = try job(key) != nil
        return specs.map { spec in
            var service: WritingService = WritingService(spec, of: key, among: specs)
            let stored: Int = rules.first { $0.service == spec.name }?.rule.max ?? 0
            service.autoscaleMax = max(service.autoscaleMax, stored)
            service.isOneOff = service.isOneOff || isJob
            return service
        }
    }

    /// The same services. One that is stopped, or that runs only for a while, has just the tasks that have not ended.
    func running(_ services: [WritingService], of key: ObjectKey) throws -> [WritingService] {
        guard services.contains(where: \.spec.writesSharedFiles) else { return services }
        let isStopped: Bool = try stopTime(of: key) != nil || app(key)?.deleting == true
        let stopped: Set<String> = try stoppedServices(of: key)
        return try services.map { service in
            let canEnd: Bool = service.isOneOff || service.spec.standalone != nil
            guard isStopped || canEnd || stopped.contains(service.spec.name) else { return service }
            var ending: WritingService = service
            ending.replicas = try tasks(app: key).count {
                $0.service == service.spec.name && !$0.status.state.isTerminal
            }
            ending.autoscaleMax = 0
            return ending
        }
    }

    /// The running services of the apps that may share a directory with `writers`.
    func services(beside writers: [FileWriter], except known: Set<ObjectKey>) throws -> [WritingService] {
        var apps: Set<ObjectKey> = []
        for case .volume(let volume) in Set(writers.map(\.directory.storage)) {
            apps.formUnion(try users(ofVolume: volume).map { ObjectKey(namespace: volume.namespace, name: $0) })
        }
        // The state has no index of host paths and exports, so only a possible database server is worth reading all services.
        let needsAll: Bool = writers.contains { writer in
            if case .volume = writer.directory.storage { return false }
            return writer.role != .harmless
        }
        if needsAll { apps.formUnion(try services().filter(\.spec.writesSharedFiles).map(\.app)) }
        return try apps.subtracting(known).sorted().flatMap { try running(try writingServices(of: $0), of: $0) }
    }
}
