// SPDX-License-Identifier: Apache-2.0
internal import Admission
internal import HTTPAPI
internal import Model
internal import Replication
package import Store

extension NodeBackend {
    /// Rejects a change that installs or starts something against a policy. Every write passes here.
    /// - Parameter judgesScans: false before the digests of the images are known.
    package func enforcePolicies(on change: Change, judgesScans: Bool = true) async throws {
        let context: RequestContext? = try RequestContext.required()
        let impact = change.impact
        guard let start = impact.start, let namespace = impact.namespace, !Self.isStartingOwnJob else { return }
        // A follower may not have applied the newest policy yet.
        if !core.status.consensus.isReady { try await catchUp() }
        // Most clusters have no policy, and the shared reader finds that out at a fraction of the cost.
        guard try await reader.read({ try $0.span(AdmissionPolicy.records).count > 0 }) else { return }
        let started: [ServiceSpec] = try await state.read { view in
            let check: AdmissionCheck = AdmissionCheck(view)
            let policies: [AdmissionPolicy] = try check.enforce(in: namespace, context) {
                try check.requests(of: impact, in: namespace)
            }
            return policies.contains { $0.vulnerabilities != nil } ? try check.services(startedBy: impact) : []
        }
        // A scan that expires must not keep an admitted app from autoscaling or waking up.
        if case .replicas = start, context == nil { return }
        guard judgesScans, !started.isEmpty else { return }
        try await enforceScans(of: started.flatMap(\.containers), in: namespace)
    }

    /// Checks an installation, and stores the model's license for later deploys: only the hub knows it.
    package func admitInstallation(of source: WeightsSource, license: String?, sizeBytes: Int64, in namespace: String)
        async throws
    {
        let weights: AdmissionRequest.Weights = AdmissionRequest.Weights(
            model: source.model, hub: source.endpoint, license: license, sizeBytes: sizeBytes)
        let context: RequestContext? = try RequestContext.required()
        let isRecorded: Bool = try await state.read { view in
            let check: AdmissionCheck = AdmissionCheck(view)
            try check.enforce(in: namespace, context) { [AdmissionRequest(installing: weights)] }
            return try check.license(of: source) == license
        }
        guard !isRecorded, DryRun.current == nil else { return }
        let item: ChangeRecords.Item = try AdmissionCheck.License.records.put(
            AdmissionCheck.name(of: source), AdmissionCheck.License(license: license))
        try await core.propose(
            .records([item]),
            as: .duty("model metadata"),
            deadline: Self.writeDeadline)
    }
}

/// Collects the facts that admission policies judge from the state.
package struct AdmissionCheck {
    struct License: Codable { var license: String? }

    private let view: StateView

    init(_ view: StateView) { self.view = view }

    /// - Throws: for an unreadable policy, which might forbid the request.
    static func policies(_ view: StateView) throws -> [AdmissionPolicy] {
        try view.list(AdmissionPolicy.records).complete().map(\.value)
    }

    package static func name(of source: WeightsSource) -> String {
        "\(source.endpoint)/\(source.model)@\(source.commit)"
    }

    /// - Parameter context: receives the warnings. The state is read on a thread that has no task-local values.
    /// - Returns: the policies of the namespace.
    @discardableResult
    func enforce(in namespace: String, _ context: RequestContext?, _ requests: () throws -> [AdmissionRequest]) throws
        -> [AdmissionPolicy]
    {
        let policies: [AdmissionPolicy] = try Self.policies(view).filter { $0.applies(to: namespace) }
        guard !policies.isEmpty else { return [] }
        for request in try requests() {
            for policy in policies {
                for violation in policy.violations(by: request) { try Self.report(violation, of: policy, to: context) }
            }
        }
        return policies
    }

    /// Rejects the request, or warns its caller if the policy only warns.
    static func report(
        _ violation: String, of policy: AdmissionPolicy, isWarning: Bool = false, hint: String? = nil,
        to context: RequestContext? = RequestContext.current
    ) throws {
        let name: String = policy.name ?? ""
        if isWarning || policy.mode == .warn {
            context?.warn("policy `\(name)`: \(violation)")
            return
        }
        throw Problem(
            .forbidden, "rejected by policy `\(name)`: \(violation)",
            hint: hint ?? "run `hivemind admission info \(name)` to see its rules; an admin can change them"
        ).about(Problem.Subject(kind: AdmissionAPI.subjectKind, name: name))
    }

    func requests(of impact: ChangeImpact, in namespace: String) throws -> [AdmissionRequest] {
        if case .model(let source, let files) = impact.start {
            return [AdmissionRequest(installing: try weights(source, files))]
        }
        let installed: [WeightsRow] = try view.weights(namespace: namespace)
        return try services(startedBy: impact).map { try request($0, installed) }
    }

    func services(startedBy impact: ChangeImpact) throws -> [ServiceSpec] {
        switch impact.start {
        case .deployment: try impact.deployedServices(in: view)
        case .app(let app): try services(of: app)
        case .service(let name, let app): try services(of: app).filter { $0.name == name }
        case .replicas(let count, let name, let app):
            try view.services(namespace: app.namespace, app: app.name)
                .filter { $0.name == name && $0.replicas < count }.map(\.spec)
        case .schedule(let key): try view.cron(key).map { [$0.spec.service] } ?? []
        case .model, nil: []
        }
    }

    /// The existing objects that break a policy.
    func violations(of policy: AdmissionPolicy) throws -> [AdmissionChange.Violation] {
        let installed: [WeightsRow] = try view.weights()
        var found: [AdmissionChange.Violation] = []
        func judge(_ kind: String, _ key: ObjectKey, _ request: AdmissionRequest) {
            guard policy.applies(to: key.namespace), let message = policy.violation(by: request) else { return }
            found.append(AdmissionChange.Violation(kind: kind, key, message: message))
        }
        for row in installed {
            judge("model", row.key, AdmissionRequest(installing: try weights(row.source, row.files)))
        }
        let workloads: [(String, ObjectKey, ServiceSpec)] =
            try view.services().filter { !$0.removed }.map { ("app", $0.app, $0.spec) }
            + view.comingJobs().map { ($0.isSchedule ? "cron" : "job", $0.key, $0.spec) }
        let jobs: Set<ObjectKey> = try view.jobKeys()
        for (kind, key, spec) in workloads where kind != "app" || !jobs.contains(key) {
            judge(kind, key, try request(spec, installed.filter { $0.key.namespace == key.namespace }))
            guard let rule = policy.vulnerabilities, policy.applies(to: key.namespace) else { continue }
            for container in spec.containers {
                let scan: ScannedImage = try NodeBackend.scan(
                    of: container.image, digest: container.imageDigest, in: key.namespace, view)
                let verdict: (message: String, action: VulnerabilityRule.Action)? =
                    container.imageDigest == nil ? rule.judge(tag: scan.image) : rule.judge(scan)
                guard let (message, action) = verdict, action != .allow else { continue }
                // An image without recognised packages is always admitted.
                if container.imageDigest != nil, scan.result?.isEmpty == true, !scan.isOutdated { continue }
                found.append(AdmissionChange.Violation(kind: kind, key, message: message))
            }
        }
        return found
    }

    func license(of source: WeightsSource) throws -> String? {
        try view.get(License.records, Self.name(of: source))?.value.license
    }

    private func services(of app: ObjectKey) throws -> [ServiceSpec] {
        try view.services(namespace: app.namespace, app: app.name).filter { !$0.removed }.map(\.spec)
    }

    private func weights(_ source: WeightsSource, _ files: [WeightsFile]) throws -> AdmissionRequest.Weights {
        AdmissionRequest.Weights(
            model: source.model, hub: source.endpoint, license: try license(of: source),
            sizeBytes: files.reduce(0) { $0 + $1.sizeBytes })
    }

    /// Any workload that mounts the volume of an installed model uses that model, whether or not it serves it.
    private func request(_ spec: ServiceSpec, _ installed: [WeightsRow]) throws -> AdmissionRequest {
        let mounted: [String] = spec.mounts.compactMap { if case .volume(let name) = $0.source { name } else { nil } }
        let used: [WeightsRow] = installed.filter { row in
            row.volumes.contains { volume in mounted.contains { ReplicaVolumes.stands($0, for: volume.key.name) } }
        }
        return AdmissionRequest(running: spec, installed: try used.map { try weights($0.source, $0.files) }) {
            NodeBackend.fullName(ScopedName($0).name)
        }
    }
}
