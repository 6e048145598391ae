// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// The services of an app before and after a command.
struct WriterChange: Sendable {
    /// Nil for a job, which replaces nothing.
    var app: ObjectKey?
    /// Before the command, as if none were stopped.
    var declared: [WritingService] = []
    /// Before the command. Stopped services count only if the command does not start them.
    var running: [WritingService] = []
    var after: [WritingService] = []
    /// The command only starts services that were deployed earlier.
    var isStart: Bool = false

    /// Nil for a command that starts no task with a writable mount.
    init?(_ change: Change, _ view: StateView) throws {
        let impact: ChangeImpact = change.impact
        switch impact.start {
        case .deployment:
            let services: [ServiceSpec] = try impact.deployedServices(in: view)
            guard services.contains(where: \.writesSharedFiles), let namespace = impact.namespace else { return nil }
            if case .putApp(let body) = change {
                // A container of Docker's API runs only after a start.
                guard services.first?.standalone == nil else { return nil }
                try deploy(services, to: body.spec.key, isRollback: false, view)
            } else if case .rollBackApp(let body) = change {
                try deploy(services, to: body.app, isRollback: true, view)
            } else {
                after = services.map { Self.job($0, in: namespace) }
            }
        case .replicas(let count, let service, let app):
            try edit(service, of: app, view) { $0.replicas = count }
        case .service(let service, let app):
            if case .putAutoscaler(let body) = change {
                try edit(service, of: app, view) { $0.autoscaleMax = body.rule?.max ?? 0 }
            } else if case .changeService = change {
                try start(service, of: app, view)
            }
        case .app(let app): try start(nil, of: app, view)
        case .schedule, .model, nil: return nil
        }
        guard after.contains(where: \.spec.writesSharedFiles) else { return nil }
    }

    private static func job(_ spec: ServiceSpec, in namespace: String) -> WritingService {
        var job: WritingService = WritingService(spec, of: ObjectKey(namespace: namespace, name: spec.name), among: [])
        job.isOneOff = true
        // Its copies may run one after the other.
        job.replicas = 1
        return job
    }

    /// The numbers of replicas follow the state machine, which keeps them in a rollback and for an autoscaled service.
    private mutating func deploy(_ specs: [ServiceSpec], to key: ObjectKey, isRollback: Bool, _ view: StateView) throws
    {
        try read(key, view)
        let manualRules: [AutoscalerRow] = try view.autoscalers(of: key).filter { $0.rule.declared != true }
        after = specs.map { [declared] spec in
            var service: WritingService = WritingService(spec, of: key, among: specs)
            guard let present = declared.first(where: { $0.spec.name == spec.name }), !spec.isGlobal else {
                return service
            }
            if isRollback, !present.spec.isGlobal { service.replicas = present.replicas }
            let manual: AutoscaleRequest? = manualRules.first { $0.service == spec.name }?.rule
            if let rule = spec.automation?.autoscale ?? manual {
                service.replicas = min(max(present.replicas, rule.min, 1), rule.max)
                service.autoscaleMax = rule.max
            }
            return service
        }
    }

    private mutating func edit(
        _ name: String, of key: ObjectKey, _ view: StateView, _ change: (inout WritingService) -> Void
    ) throws {
        app = key
        declared = try view.writingServices(of: key)
        running = declared
        after = declared
        if let index = after.firstIndex(where: { $0.spec.name == name }) { change(&after[index]) }
    }

    /// - Parameter name: nil for all services.
    private mutating func start(_ name: String?, of key: ObjectKey, _ view: StateView) throws {
        try read(key, view)
        isStart = true
        after = zip(declared, running).map { declared, running in
            name == nil || declared.spec.name == name ? declared : running
        }
    }

    private mutating func read(_ key: ObjectKey, _ view: StateView) throws {
        app = key
        declared = try view.writingServices(of: key)
        running = try view.running(declared, of: key)
    }
}
