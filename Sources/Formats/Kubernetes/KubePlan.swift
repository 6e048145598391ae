// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Compose
package import Model
package import Projects
package import ResourceAPI

/// What manifests become here, and what was said of each key. Pure.
package struct KubePlan: Codable, Sendable {
    package struct File: Hashable, Codable, Sendable {
        package var namespace: String?
        package var file: ProjectPlan.GivenFile
    }

    package struct App: Codable, Equatable, Sendable {
        package var namespace: String?
        package var name: String
        package var services: [ServiceSpec]
        /// Positions of apps that it speaks of: they come before it.
        package var after: [Int] = []
    }

    package struct Job: Codable, Sendable {
        package var namespace: String?
        package var name: String
        package var spec: JobSpec
        /// Nil for a job that starts with the apps.
        package var hook: KubeHook?

        /// Names the Helm release of a job, because other jobs may have the same name.
        package static let releaseLabel: String = "hivemind.release"
    }

    package struct Cron: Codable, Sendable {
        package var namespace: String?
        package var name: String
        package var request: CronRequest
        package var isPaused: Bool
    }

    package struct Route: Codable, Sendable {
        package var namespace: String?
        package var address: WebAddress
        package var spec: WebRouteSpec

        package init(namespace: String? = nil, address: WebAddress, spec: WebRouteSpec) {
            self.namespace = namespace
            self.address = address
            self.spec = spec
        }
    }

    package struct Autoscaler: Codable, Sendable {
        package var namespace: String?
        package var app: String
        package var rule: AutoscaleRequest
    }

    package struct Policy: Codable, Sendable {
        package var namespace: String?
        package var name: String
        package var spec: NetworkPolicySpec
    }

    /// Of the calls of an app.
    package struct Limit: Codable, Sendable {
        package var namespace: String?
        package var name: String
        package var spec: EgressPolicySpec
    }

    /// A name that leads out of the cluster.
    package struct External: Codable, Sendable {
        package var namespace: String?
        package var name: String
        package var place: ExternalPlace
    }

    /// The parts that the daemon needs to apply the plan.
    private enum CodingKeys: CodingKey {
        case namespace, level, apps, jobs, crons, routes, autoscalers, autosizers, policies, closed, opened
        case egressOpened, limits, egressClosed, externals, definitions, resources, files, fileHooks, needs, claims
    }

    /// Of what names none.
    package let namespace: String
    /// The cluster's feature level.
    package let level: FeatureLevel
    /// In the order in which they are to be made.
    package private(set) var apps: [App] = []
    package private(set) var jobs: [Job] = []
    package private(set) var crons: [Cron] = []
    package private(set) var routes: [Route] = []
    package private(set) var autoscalers: [Autoscaler] = []
    package private(set) var autosizers: [KubeAutosizer] = []
    package private(set) var policies: [Policy] = []
    /// Namespaces in which nobody is called unless a policy says so.
    package private(set) var closed: [String?] = []
    /// Namespaces with a policy that lets everybody call every app.
    package private(set) var opened: [String?] = []
    /// Namespaces with a policy that lets every app call everybody.
    package private(set) var egressOpened: [String?] = []
    package private(set) var limits: [Limit] = []
    /// Namespaces whose apps call nobody unless a policy says so.
    package private(set) var egressClosed: [String?] = []
    package private(set) var externals: [External] = []
    /// CRDs, and custom resources.
    package private(set) var definitions: [ResourceManifest] = []
    package private(set) var resources: [ResourceManifest] = []
    package var files: [File] = []
    /// Files that come from hooks.
    package private(set) var fileHooks: [File: KubeHook] = [:]
    /// Secrets that must be there already.
    package private(set) var needs: [KubeDraft.Need] = []
    /// The Secrets and ConfigMaps that are used, and that the files do not define.
    package private(set) var references: Set<KubeExisting.Reference> = []
    /// The volumes that the files define, as opposed to those that they only mount.
    package private(set) var claims: [ObjectKey] = []
    /// The Docker config files of pull secrets, by the name of the Secret.
    package private(set) var pullSecrets: [String: SecretBytes] = [:]
    /// In the order of the files.
    package private(set) var findings: [KeyFinding] = []
    private var impacts: [KeyFinding: KubeImpact] = [:]

    package func impact(of finding: KeyFinding) -> KubeImpact { impacts[finding] ?? KubeImpact(finding) }

    /// The findings with refusals first, and then by their impact.
    package var ranked: [KeyFinding] {
        refused
            + KubeImpact.allCases.flatMap { rank in findings.filter { $0.verdict != .refused && impact(of: $0) == rank }
            }
    }

    package mutating func labelJobs(release: String) {
        for index in jobs.indices { jobs[index].spec.service.labels[Job.releaseLabel] = release }
    }

    package var refused: [KeyFinding] { findings.filter { $0.verdict == .refused } }
    /// A Job or Pod was left out because it is a test, delete or rollback hook.
    package var hasSkippedHooks: Bool { findings.contains { $0.verdict == .ignored && impact(of: $0) == .notable } }
    package var isEmpty: Bool {
        apps.isEmpty && jobs.isEmpty && crons.isEmpty && files.isEmpty && policies.isEmpty && closed.isEmpty
            && limits.isEmpty && egressClosed.isEmpty && externals.isEmpty && opened.isEmpty && egressOpened.isEmpty
            && definitions.isEmpty && resources.isEmpty
    }

    /// - Parameter namespace: of what names none.
    /// - Parameter defined: the kinds of custom resources that the cluster has.
    /// - Parameter existing: the cluster's objects for `references`.
    /// - Parameter isRelease: includes the rollback and delete hooks, for `hivemind helm`.
    package init(
        _ documents: [Value], namespace standard: String, defined: [ResourceDefinition] = [],
        existing: KubeExisting = KubeExisting(), level: FeatureLevel = .newest, isRelease: Bool = false
    ) {
        namespace = standard
        var draft = KubeDraft(), check = KubeCheck(isRelease: isRelease), number = 0
        self.level = level
        (draft.existing, draft.level, draft.isRelease) = (existing, level, isRelease)
        let custom = KubeResources(documents, defined: defined, standard: standard, &draft.findings)
        (definitions, resources) = (custom.definitions, custom.resources)
        var objects = custom.others.flatMap {
            KubeObject.find($0, standard: standard, isRelease: isRelease, number: &number, &draft.findings)
        }
        for object in objects { check.check(object.node, kind: object.kind, &draft.findings) }
        // As with kubectl, the last of two counts.
        var seen: Set<String> = []
        objects = objects.reversed().filter { object in
            // Hooks may share a name, because each run creates a new object.
            let events = ["Job", "Pod"].contains(object.kind) ? object.hook?.description ?? "" : ""
            let isLast = seen.insert("\(object.namespace ?? "")/\(object.kind)/\(object.name)/\(events)").inserted
            if !isLast {
                draft.say(.changed, object.node, "defined more than once in these files; the last definition is used")
            }
            return isLast
        }.reversed()
        func all(_ kinds: String...) -> [KubeObject] { objects.filter { kinds.contains($0.kind) } }
        let space: @Sendable (String?) -> String = { $0 ?? standard }

        for object in all("ConfigMap", "Secret") {
            let given = draft.data.add(object, &draft.findings)
            draft.give(given, in: object.namespace)
            if object.hook != nil { draft.hookSecrets.formUnion(given.map(\.name)) }
            for file in given { fileHooks[File(namespace: object.namespace, file: file)] = object.hook }
        }
        let api = KubeAPIUse(documents)
        for object in objects {
            api.check(object, &draft)
            guard object.hook != nil,
                !["ConfigMap", "Secret", "Job", "Pod", "PersistentVolumeClaim"].contains(object.kind)
            else { continue }
            draft.say(.changed, object.node, "created with the other objects on every import, not as a hook")
        }
        for object in all("PersistentVolumeClaim") {
            KubeClaims.check(object.node["spec"], &draft)
            claims.append(ObjectKey(namespace: space(object.namespace), name: ObjectName.make(object.name)))
        }
        var found: [KubeApp] = []
        for object in all("Deployment", "StatefulSet", "DaemonSet", "Pod")
        where object.kind != "Pod" || object.hook == nil {
            let taken = Set(found.filter { $0.namespace == object.namespace }.map(\.name))
            if var app = KubeApps.app(object, space: space(object.namespace), taken: taken, &draft) {
                KubeWorkload.apply(object, to: &app, space: space(object.namespace), &draft)
                found.append(app)
                claims += app.templates.map { ObjectKey(namespace: space(object.namespace), name: $0) }
            }
        }
        let ingresses = all("Ingress")
        var services = KubeServices(
            found, hasDomains: ingresses.contains(where: KubeRoutes.hasDomain), space: space)
        for object in all("Service") { services.add(object, to: &found, &draft) }
        services.finish(&found, &draft)
        externals = services.externals
        var ways = KubeRoutes()
        for object in ingresses { ways.add(object, &services, &found, &draft) }
        for object in all("HorizontalPodAutoscaler") {
            if let scaler = KubeScaling.autoscaler(object, &found, &draft) { autoscalers.append(scaler) }
        }
        for app in found.indices {
            draft.correct(&found[app].service, of: found[app].node, in: found[app].namespace)
        }
        found = found.filter { Self.isValid($0, space($0.namespace), &draft) }
        let names = Set(found.map { ObjectKey(namespace: space($0.namespace), name: $0.name) })
        routes = ways.list.filter { names.contains(ObjectKey(namespace: space($0.namespace), name: $0.spec.app)) }
        autoscalers.removeAll { !names.contains(ObjectKey(namespace: space($0.namespace), name: $0.app)) }
        autosizers = all("VerticalPodAutoscaler").compactMap { KubeAutosizer($0, found, &draft) }
        // Helm runs hooks by weight, and then by name.
        let hooks = all("Job", "Pod").filter { $0.hook != nil }.sorted {
            ($0.hook?.weight ?? 0, $0.name) < ($1.hook?.weight ?? 0, $1.name)
        }
        for object in all("Job", "CronJob").filter({ $0.hook == nil || $0.kind == "CronJob" }) + hooks {
            add(object, space: space(object.namespace), &draft)
        }
        let rules = KubePolicies(
            all("NetworkPolicy"), subjects(besides: found), documents: documents, space: space, &draft)
        (policies, closed, opened) = (rules.ingress, rules.ingressDefaults.closed, rules.ingressDefaults.opened)
        (limits, egressClosed, egressOpened) = (rules.egress, rules.egressDefaults.closed, rules.egressDefaults.opened)
        draft.giveMade()
        check.close(&draft.findings)

        (findings, impacts) = (draft.findings.list, draft.findings.impacts)
        (references, pullSecrets) = (draft.references, draft.data.pullSecrets)
        var known: Set<File> = []
        files = draft.files.filter { known.insert($0).inserted }
        needs = draft.needs.sorted { ($0.namespace ?? "", $0.name) < ($1.namespace ?? "", $1.name) }
        apps = KubeOrder.sorted(found, files)
    }

    /// Apps, and jobs by the names that people know them by.
    private func subjects(besides apps: [KubeApp]) -> [KubePolicies.Subject] {
        typealias Subject = KubePolicies.Subject
        return apps.map { Subject(namespace: $0.namespace, name: $0.name, labels: $0.labels, app: $0) }
            + jobs.map { Subject(namespace: $0.namespace, name: $0.name, labels: $0.spec.service.labels) }
            + crons.map { Subject(namespace: $0.namespace, name: $0.name, labels: $0.request.spec.service.labels) }
    }

    /// Said before anything is written.
    private static func isValid(_ app: KubeApp, _ space: String, _ draft: inout KubeDraft) -> Bool {
        do throws(Problem) {
            _ = try Validation.app(AppSpec(key: ObjectKey(namespace: space, name: app.name), services: [app.service]))
            return true
        } catch {
            draft.refuse(app.node, for: error)
            return false
        }
    }

    private mutating func add(_ object: KubeObject, space: String, _ draft: inout KubeDraft) {
        let isCron = object.kind == "CronJob"
        let taken = Set(
            isCron
                ? crons.filter { $0.namespace == object.namespace }.map(\.name)
                : jobs.filter { $0.namespace == object.namespace }.map(\.name))
        let name = KubeJobs.name(object, taken: taken, &draft)
        let spec = isCron ? object.node["spec"]?["jobTemplate"]?["spec"] : object.node["spec"]
        guard var job = KubeJobs.spec(spec, named: name, object, space: space, &draft) else { return }
        draft.correct(&job.service, of: object.node, in: object.namespace)
        if spec?["completionMode"]?.text == "Indexed" { KubeJobs.index(&job.service) }
        if object.kind == "Pod", spec?["restartPolicy"]?.text == "Never" { job.retries = 0 }
        do throws(Problem) { _ = try Validation.job(job, named: name) } catch {
            return draft.refuse(object.node, for: error)
        }
        if isCron {
            guard let request = KubeJobs.schedule(object, running: job, &draft) else { return }
            let isPaused = object.node["spec"]?["suspend"]?.isTrue == true
            crons.append(Cron(namespace: object.namespace, name: name, request: request, isPaused: isPaused))
            return
        }
        if let waits = spec?["suspend"], waits.isTrue {
            return draft.say(.changed, waits, "the suspended job is not created, because jobs start immediately")
        }
        jobs.append(Job(namespace: object.namespace, name: name, spec: job, hook: object.hook))
    }
}

/// Databases before those who ask them: an app comes after those whose names it speaks of.
enum KubeOrder {
    static func sorted(_ apps: [KubeApp], _ files: [KubePlan.File]) -> [KubePlan.App] {
        let contents = Dictionary(
            files.map { ("\($0.namespace ?? "")/\($0.file.name)", $0.file.content) }, uniquingKeysWith: { $1 })
        let names = apps.map { app in Set((app.service.aliases ?? []) + [app.name]) }
        var speaksOf = apps.enumerated().map { index, app in
            var words: Set<String> = []
            for service in app.service.containers {
                var texts = Array(service.environment.values) + (service.command ?? []) + (service.entrypoint ?? [])
                texts += (service[.secret] + service[.config]).compactMap { file in
                    contents["\(app.namespace ?? "")/\(file.name)"].map { String(decoding: $0.bytes, as: UTF8.self) }
                }
                for text in texts {
                    words.formUnion(
                        text.lowercased().split { !($0.isLetter || $0.isNumber || "-.".contains($0)) }.map(String.init))
                }
            }
            // A headless name that it shares with other apps says nothing about their order.
            words.subtract(names[index])
            return Set(apps.indices.filter { $0 != index && !names[$0].isDisjoint(with: words) })
        }
        var order: [Int] = []
        var rest = Array(apps.indices)
        while !rest.isEmpty {
            // Where all speak of one another, the first one goes first.
            let next = rest.firstIndex { index in speaksOf[index].isDisjoint(with: rest) } ?? 0
            let index = rest.remove(at: next)
            speaksOf[index].subtract(rest)
            order.append(index)
        }
        return order.map { index in
            KubePlan.App(
                namespace: apps[index].namespace, name: apps[index].name, services: [apps[index].service],
                after: speaksOf[index].compactMap { order.firstIndex(of: $0) }.sorted())
        }
    }
}
