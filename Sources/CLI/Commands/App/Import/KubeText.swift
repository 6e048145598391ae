// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import Console
internal import FeatureAPI
package import Kubernetes
internal import Model
internal import Projects
internal import ResourceAPI

/// What an import makes, for people and programs.
package enum KubeText {
    private struct Report: Encodable {
        struct Name: Encodable {
            var namespace: String?
            var name: String
        }
        struct App: Encodable {
            var namespace: String?
            var name: String
            var services: [ServiceSpec]
        }
        struct Job: Encodable {
            var namespace: String?
            var name: String
            var spec: JobSpec
            var hook: Hook?
        }
        struct Hook: Encodable {
            var events: [String]
            var weight: Int
        }
        struct Schedule: Encodable {
            var namespace: String?
            var name: String
            var schedule: CronRequest
            var paused: Bool
        }
        struct Route: Encodable {
            var namespace: String?
            var route: String
            var spec: WebRouteSpec
        }
        struct Autoscaler: Encodable {
            var namespace: String?
            var app: String
            var rule: AutoscaleRequest
        }
        struct Policy: Encodable {
            var namespace: String?
            var name: String
            var to: String
            var from: [String]
        }
        struct Limit: Encodable {
            var namespace: String?
            var name: String
            var from: String
            var to: [String]
        }
        struct External: Encodable {
            var namespace: String?
            var name: String
            var external: String
        }
        /// A finding with its `impact` as one more key.
        struct Finding: Encodable {
            var finding: KeyFinding
            var impact: KubeImpact
            private enum CodingKeys: CodingKey { case impact }

            func encode(to encoder: any Encoder) throws {
                try finding.encode(to: encoder)
                var container = encoder.container(keyedBy: CodingKeys.self)
                try container.encode(impact, forKey: .impact)
            }
        }
        var findings: [Finding]
        var apps: [App]
        var jobs: [Job]
        var schedules: [Schedule]
        var configs: [Name]
        var secrets: [Name]
        var routes: [Route]
        var autoscalers: [Autoscaler]
        var verticalAutoscalers: [KubeAutosizer]
        var networkPolicies: [Policy]
        /// In which nobody is called unless a policy says so.
        var closedNamespaces: [String]
        var egressPolicies: [Limit]
        /// Whose apps call nobody unless a policy says so.
        var egressClosedNamespaces: [String]
        var externalServices: [External]
        var resourceDefinitions: [String]
        /// As `KIND/NAME`.
        var resources: [Name]
    }

    /// The findings that are shown without `--all`, the most important first. Those with the same message are one.
    private static func news(_ plan: KubePlan) -> [KeyFinding] {
        let all = plan.ranked.filter { plan.impact(of: $0) != .routine }
        let counts = Dictionary(grouping: all.filter { $0.verdict != .refused }, by: \.message).mapValues(\.count)
        var seen: Set<String> = []
        return all.compactMap { finding in
            guard finding.verdict != .refused, let count = counts[finding.message], count > 2 else { return finding }
            var first = finding
            first.message += " (and in \(plural(count - 1, "more place")))"
            return seen.insert(finding.message).inserted ? first : nil
        }
    }

    /// Nil when there are no routine findings.
    private static func summary(_ plan: KubePlan) -> String? {
        let count = plan.findings.count { $0.verdict != .honoured && plan.impact(of: $0) == .routine }
        return count == 0
            ? nil
            : "\(count) routine \(count == 1 ? "difference needs" : "differences need") no action; --all lists them"
    }

    /// The lines that an import prints before it writes anything.
    static func notes(_ plan: KubePlan, all: Bool) -> [String] {
        let shown = (all ? plan.ranked : news(plan)).filter { $0.verdict == .changed || $0.verdict == .ignored }
        let lines = shown.map { finding in
            let text = UpCommand.text(finding)
            return plan.impact(of: finding) == .breaking ? "warning: " + text.dropFirst("note: ".count) : text
        }
        return lines + (all ? [] : summary(plan).map { ["note: \($0)"] } ?? [])
    }

    /// Prints the differences, and rejects a plan with unsupported parts unless they are to be skipped.
    package static func report(_ plan: KubePlan, all: Bool, partly: Bool, _ output: Output, refusal: String) throws {
        let refused: [String] = plan.refused.map { String(UpCommand.text($0).dropFirst("note: ".count)) }
        guard refused.isEmpty || partly else {
            let more: String = refused.count > 20 ? "\nand \(refused.count - 20) more; use --dry-run to list all" : ""
            throw CLIError.usage(
                "\(refusal): \(refused.prefix(20).joined(separator: "\n"))\(more)",
                hint: "change the manifests, or add --skip-unsupported to skip the unsupported parts")
        }
        for line in notes(plan, all: all) { output.note(line) }
        for line in refused { output.terminal.note("skipped: \(line)") }
    }

    package static func show(_ plan: KubePlan, all: Bool, _ output: Output) throws {
        func names(_ kind: FileKind) -> [Report.Name] {
            plan.files.filter { $0.file.kind == kind }.map { Report.Name(namespace: $0.namespace, name: $0.file.name) }
        }
        let limits: [Report.Limit] = plan.limits.map {
            Report.Limit(
                namespace: $0.namespace, name: $0.name, from: $0.spec.from.description,
                to: $0.spec.to.map(\.description))
        }
        let externals: [Report.External] = plan.externals.map {
            Report.External(namespace: $0.namespace, name: $0.name, external: $0.place.description)
        }
        let report = Report(
            findings: plan.ranked.map { Report.Finding(finding: $0, impact: plan.impact(of: $0)) },
            apps: plan.apps.map { Report.App(namespace: $0.namespace, name: $0.name, services: $0.services) },
            jobs: plan.jobs.map { job in
                let hook = job.hook.map { Report.Hook(events: $0.events, weight: $0.weight) }
                return Report.Job(namespace: job.namespace, name: job.name, spec: job.spec, hook: hook)
            },
            schedules: plan.crons.map {
                Report.Schedule(namespace: $0.namespace, name: $0.name, schedule: $0.request, paused: $0.isPaused)
            }, configs: names(.config), secrets: names(.secret),
            routes: plan.routes.map {
                Report.Route(namespace: $0.namespace, route: $0.address.description, spec: $0.spec)
            },
            autoscalers: plan.autoscalers.map {
                Report.Autoscaler(namespace: $0.namespace, app: $0.app, rule: $0.rule)
            },
            verticalAutoscalers: plan.autosizers,
            networkPolicies: plan.policies.map {
                Report.Policy(
                    namespace: $0.namespace, name: $0.name, to: $0.spec.to.description,
                    from: $0.spec.from.map(\.description))
            }, closedNamespaces: plan.closed.map { $0 ?? plan.namespace },
            egressPolicies: limits, egressClosedNamespaces: plan.egressClosed.map { $0 ?? plan.namespace },
            externalServices: externals, resourceDefinitions: plan.definitions.map(\.name),
            resources: plan.resources.map { Report.Name(namespace: $0.namespace, name: "\($0.kind)/\($0.name)") })
        let rows = rows(plan)
        try output.show(encoding: report, names: rows.map { "\($0[0].text)/\($0[2].text)" }) {
            style in
            var table = Table(["KIND", .wide("NAMESPACE"), "NAME", "WHAT"], rows)
            table.columns[1].isWide = rows.allSatisfy { $0[1].text == "-" }
            let findings = (all ? plan.ranked : news(plan)).map { finding in
                [
                    Cell(finding.service), Cell(finding.key),
                    Cell(finding.verdict.rawValue, plan.impact(of: finding) == .breaking ? .bad : .plain),
                    Cell(finding.message),
                    Cell("\(finding.file.split(separator: "/").last ?? ""):\(finding.line)"),
                ]
            }
            let made = rows.isEmpty ? "nothing would be created\n" : table.rendered(style)
            let rest = all ? nil : summary(plan)
            guard !findings.isEmpty else {
                return "\(made)\n\(rest ?? "everything in the files is supported as written")\n"
            }
            let listed = Table(["OBJECT", "KEY", "VERDICT", "WHAT", "WHERE"], findings).rendered(style)
            return "\(made)\n\(listed)\(rest.map { "\n\($0)\n" } ?? "")"
        }
    }

    private static func rows(_ plan: KubePlan) -> [[Cell]] {
        func row(_ kind: String, _ namespace: String?, _ name: String, _ what: String?) -> [Cell] {
            [Cell(kind), Cell(namespace), Cell(name), Cell(what)]
        }
        let ways =
            plan.routes.map { row("route", $0.namespace, $0.address.description, goal($0.spec)) }
            + plan.autoscalers.map {
                row("autoscaler", $0.namespace, $0.app, "\($0.rule.min) to \(plural($0.rule.max, "replica"))")
            }
        let sizers: [[Cell]] = plan.autosizers.map { row("vertical-autoscaler", $0.namespace, $0.app, $0.rule.summary) }
        let guards =
            plan.closed.map {
                row("network-default", $0, "deny", "incoming connections are denied unless a policy allows them")
            }
            + plan.policies.map { policy in
                let from = policy.spec.from.map(\.description).joined(separator: ", ")
                return row(
                    "network-policy", policy.namespace, policy.name,
                    "allows connections to \(policy.spec.to) from \(from)")
            }
        let limits: [[Cell]] =
            plan.egressClosed.map {
                row("network-default", $0, "deny", "outgoing connections are denied unless a policy allows them")
            }
            + plan.limits.map { limit in
                let goals = limit.spec.to.map(\.description).joined(separator: ", ")
                return row(
                    "network-policy", limit.namespace, limit.name,
                    "allows connections from \(limit.spec.from) to \(goals)")
            }
        let outside: [[Cell]] = plan.externals.map {
            row("external-service", $0.namespace, $0.name, $0.place.description)
        }
        let custom: [[Cell]] =
            plan.definitions.map { row("definition", nil, $0.name, nil) }
            + plan.resources.map { row("resource", $0.namespace, $0.name, $0.kind) }
        let rules: [[Cell]] = guards + limits + outside + sizers + custom
        return plan.files.map { row($0.file.kind.rawValue, $0.namespace, $0.file.name, nil) } + rules
            + plan.apps.flatMap { app in
                app.services.map { service in
                    row(
                        "app", app.namespace, service.name == app.name ? app.name : "\(app.name)/\(service.name)",
                        what(service))
                }
            }
            + ways
            + plan.crons.map {
                row("schedule", $0.namespace, $0.name, "\($0.request.schedule), \($0.request.spec.service.image)")
            }
            + plan.jobs.map { job in
                row(
                    "job", job.namespace, job.name,
                    job.spec.service.image + (job.hook.map { ", \($0.description) hook" } ?? ""))
            }
    }

    /// `web:8080, certificate shop.pem`
    private static func goal(_ spec: WebRouteSpec) -> String {
        let service = spec.service.flatMap { $0 == spec.app ? nil : "\(spec.app)/\($0)" } ?? spec.app
        let port = spec.port.map { ":\($0)" } ?? ""
        return "\(service)\(port)" + (spec.certificate.map { ", certificate \($0)" } ?? "")
    }

    /// `nginx:1.27, 3 replicas, 80:8080/tcp`
    private static func what(_ service: ServiceSpec) -> String {
        let count =
            service.isGlobal ? "on every node" : "\(service.replicas) replica\(service.replicas == 1 ? "" : "s")"
        return ([service.image, count] + service.ports.map(\.description)).joined(separator: ", ")
    }
}
