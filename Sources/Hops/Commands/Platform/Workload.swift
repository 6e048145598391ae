// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import HopsCluster
internal import HopsModel
public import HopsPlatform
public import Model

/// An app, one of its services, or one task.
public struct Workload: Sendable {
    public var app: String
    public var service: String?
    public var task: String?

    /// As Hivemind's API takes it in `target`.
    public var target: String { task ?? service.map { "\(app)/\($0)" } ?? app }

    static let podKinds = ["pod", "pods", "po", "task", "tasks"]
    static let appKinds = ["deployment", "deployments", "deploy", "statefulset", "sts", "app", "apps"]
    static let serviceKinds = ["service", "services", "svc"]

    /// The name without a prefix such as `deployment/`.
    public static func bareName(_ text: String) -> String {
        let parts = text.splitBytes(at: "/", maxSplits: 1)
        return parts.count == 2 && (podKinds + appKinds + serviceKinds + ["job"]).contains(parts[0]) ? parts[1] : text
    }
}

extension Platform {
    /// The specs of the services of each app and job in the namespace. The key of a job is its ID.
    public func specs() throws -> [String: [ServiceSpec]] {
        let namespace = try namespace()
        let jobs = try call(JobAPI.list).items.filter { $0.namespace == namespace }
        let pairs = try services().map { ($0.app, [$0.spec]) } + jobs.map { ($0.id, [$0.spec.service]) }
        return Dictionary(pairs, uniquingKeysWith: +)
    }

    /// Finds an app, `APP/SERVICE`, a service, a model deployment, a job, or a pod by its name or ID.
    public func workload(_ text: String) throws -> Workload {
        let (services, namespace) = (try services(), try namespace())
        // A running task comes before the ended ones of the same name.
        let tasks = try call(TaskAPI.list, query: [("all", "true")]).items
            .filter { $0.namespace == namespace }.sorted { $0.createdAt > $1.createdAt }
        func only(_ matches: [Workload]) throws -> Workload? {
            guard matches.count > 1 else { return matches.first }
            throw HopsError(
                .invalid, "`\(text)` is ambiguous", hint: HopsError.hint(for: "", among: matches.map(\.target)))
        }
        for name in [text, Workload.bareName(text)] where !name.isEmpty {
            // An app often has a service of its own name, and others beside it.
            if name != text, Workload.serviceKinds.contains(where: { text.hasBytePrefix($0 + "/") }),
                let found = try only(services.filter { $0.name == name }.map { Workload(app: $0.app, service: name) })
            {
                return found
            }
            if services.contains(where: { $0.app == name }) || tasks.contains(where: { $0.app == name }) {
                return Workload(app: name)
            }
            let named = tasks.filter { $0.podName == name }
            if let task = named.first(where: { $0.state == "running" }) ?? named.first { return task.workload }
            let byService = services.filter {
                ["\($0.app)/\($0.name)", $0.name, $0.spec.labels["hops.deployment"]].contains(name)
            }
            if let found = try only(byService.map { Workload(app: $0.app, service: $0.name) }) { return found }
            let byID = tasks.filter { name.utf8.count >= 6 && $0.id.raw.hasBytePrefix(name) }
            if let found = try only(byID.map(\.workload)) { return found }
        }
        let jobs = try call(JobAPI.list).items.filter {
            $0.namespace == namespace && [$0.name, $0.id].contains(Workload.bareName(text))
        }
        if let job = jobs.max(by: { $0.createdAt < $1.createdAt }) { return Workload(app: job.id) }
        throw HopsError(
            .notFound, "no app, service or pod `\(text)` in namespace `\(namespace)`",
            hint: HopsError.hint(for: text, among: Set(services.map(\.app) + tasks.map(\.podName)).sorted()))
    }
}

extension TaskView {
    /// Such as `web.2`.
    var podName: String { AppLogLine.name(app: app, service: service, replica: replica, task: id) }

    /// Why it is in its state, or else why it last restarted.
    var explanation: String? {
        let failure = incidents?.first.map {
            "last failure \(age(since: $0.at.milliseconds)) ago: \($0.reason.message)"
        }
        // Hivemind also says "replaced by release 2" of the pods of release 2 when it rolls that release back.
        if reason?.isReplacement(byRelease: release) == true {
            return failure ?? "stopped during the rollout of its release"
        }
        return reason?.message ?? failure
    }

    fileprivate var workload: Workload { Workload(app: app, service: service, task: id.raw) }
}
