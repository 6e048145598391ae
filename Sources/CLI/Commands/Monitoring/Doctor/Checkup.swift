// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import APIModel
internal import Console
internal import FeatureAPI
internal import Model

/// Everything the API says of a cluster's health, as a list of what is wrong: what concerns most comes first.
package struct Checkup: Sendable {
    package struct Finding: Hashable, Codable, Sendable {
        /// Such as "node `a`".
        package var about: String
        package var problem: String
        var remedy: String?

        package init(about: String, problem: String, remedy: String? = nil) {
            self.about = about
            self.problem = problem
            self.remedy = remedy
        }
    }

    package struct Report: Codable {
        package var items: [Finding]
        /// What this machine cannot do, as long as it is as it is: nothing is to be done.
        package var limits: [String]
        /// Stored work without a grant. It keeps working, so it does not count as a problem. Nil if there is none.
        package var fullPermissions: [Finding]?
        /// Data without a backup. Everything works, so the exit code stays 0. Nil if there is none.
        package var warnings: [Finding]?

        package init(items: [Finding], limits: [String]) {
            self.items = items
            self.limits = limits
        }
    }

    package let client: Client

    package init(client: Client) {
        self.client = client
    }

    /// Certificates renew themselves long before.
    private static let daysMin = 20
    private static let freeShareMin = 0.1

    package func report() async throws -> Report {
        // Without an answer to this one there is nothing to look at.
        let status = try await client.call(SystemAPI.status)
        async let nodes = part("nodes", nodes)
        async let network = part("network", network)
        async let disks = part("disks", disks)
        async let certificates = part("certificates", certificates)
        async let alerts = part("alerts", alerts)
        async let apps = part("apps", apps)
        async let routes = part("routes", routes)
        async let fleet = part("fleet", fleet)
        async let controllers = part("controllers", controllers)
        async let backups = part("backups", backups)
        async let unlimited = unlimitedWork()
        let looked = await [nodes, network, disks, certificates, apps, routes, fleet, controllers].flatMap(\.self)
        // Where a line sends people to the same command already, an alert adds nothing.
        let open = await alerts.filter { alert in
            guard let remedy = alert.remedy else { return true }
            return !looked.contains { $0.about == alert.about && $0.remedy?.contains(remedy) == true }
        }
        let rest = looked + open
        // A node tells of itself what the others say of it, too.
        var seen: Set<String> = []
        let limits = status.value.runtime.isReady ? status.value.runtime.conditions : []
        let found = (Self.own(status.value) + rest).filter {
            // Two apps may have the same problem.
            let key = $0.about.hasPrefix("app ") ? "\($0)" : $0.problem
            return !limits.contains($0.problem) && seen.insert(key).inserted
        }
        var report = Report(items: found, limits: limits)
        let work = await unlimited
        if !work.isEmpty { report.fullPermissions = work }
        let warnings = await backups
        if !warnings.isEmpty { report.warnings = warnings }
        return report
    }

    /// What could not be looked at is a finding itself.
    private func part(_ name: String, _ look: @Sendable () async throws -> [Finding]) async -> [Finding] {
        do { return try await look() } catch {
            let problem = error as? CLIError
            // A token that may not see something, or a cluster that has none of it.
            if problem?.exit == .permission || problem?.exit == .conflict { return [] }
            return [Finding(about: name, problem: problem?.message ?? "\(error)", remedy: problem?.hint)]
        }
    }

    private static func own(_ status: StatusView) -> [Finding] {
        let about = "node `\(status.node)`"
        let found: [Finding] = status.conditions.map { (condition: String) -> Finding in
            var hint: String? = status.obstacles?.first { $0.message == condition }?.hint
            // Released wording: nodes before 0.3.0 report it only in the text.
            let isLoopback = condition == status.loopbackCondition || condition.contains("an address of `lo` only")
            if hint == nil, isLoopback { hint = Hints.loopbackCluster }
            return Finding(about: about, problem: condition, remedy: hint)
        }
        guard status.leader == nil else { return found }
        // Released wording: daemons up to 0.3.0 send no `leaderCondition`.
        let leaderCondition = status.leaderCondition ?? status.conditions.first { $0.hasPrefix("no leader:") }
        let others: [Finding] = found.filter { $0.problem != leaderCondition }
        let missing = (status.obstacles ?? []).filter { $0.has(.addressMissing) }.map(\.message)
        let lostAddress: [Finding] = others.filter { missing.contains($0.problem) }
        let noLeader: Finding = Finding(
            about: about, problem: "the node has no leader, so changes are rejected",
            remedy: lostAddress.isEmpty
                ? "start the nodes that are down: a majority of the voters must be reachable"
                : "fix this node's address first")
        // The caller drops the repeated findings.
        return lostAddress + [noLeader] + others
    }

    private func nodes() async throws -> [Finding] {
        let nodes = try await client.call(NodeAPI.list, query: [("consistency", "local")])
        let versions = Set(nodes.value.items.map(\.version))
        var found: [Finding] = nodes.value.items.flatMap { node -> [Finding] in
            let about = "node `\(node.name)`"
            var found: [Finding] = []
            if node.state == "down" || node.state == "suspect" {
                found.append(
                    Finding(
                        about: about, problem: "the node is not responding",
                        remedy: "run `hivemind why node \(node.name)`")
                )
            }
            if let runtime = node.runtime, !runtime.isReady, node.state == "ready" {
                found.append(
                    Finding(
                        about: about, problem: "containerd is not ready",
                        remedy: "run `journalctl -u hivemind` on that node"))
            }
            return found + (node.obstacles ?? []).map { Finding(about: about, problem: $0.message, remedy: $0.hint) }
        }
        if versions.count > 1 {
            found.append(
                Finding(
                    about: "cluster",
                    problem: "the nodes run different versions: \(versions.sorted().joined(separator: " and "))",
                    remedy: "upgrade the older nodes"))
        }
        return found
    }

    private func network() async throws -> [Finding] {
        let answer = try await client.call(NetworkAPI.doctor)
        let view = answer.value
        let paths = view.paths.filter { $0.finding != .healthy }.map { path in
            Finding(
                about: "`\(path.from)` to `\(path.to)`", problem: path.reason?.message ?? path.finding.rawValue,
                remedy: path.reason?.hint)
        }
        let own = (view.nodes ?? []).flatMap { node in
            node.findings.map { Finding(about: "node `\(node.node)`", problem: $0.message, remedy: $0.hint) }
        }
        return own + paths
    }

    private func disks() async throws -> [Finding] {
        let disks = try await client.call(SystemAPI.diskUsage)
        return disks.value.items.compactMap { disk in
            guard let free = disk.freeBytes, let total = disk.totalBytes, total > 0,
                Double(free) / Double(total) < Self.freeShareMin
            else { return nil }
            let unused = disk.images.unusedBytes
            return Finding(
                about: "node `\(disk.node)`",
                problem: "the disk is nearly full: \(Format.bytes(free)) of \(Format.bytes(total)) free",
                remedy: unused > 0
                    ? "run `hivemind system prune` to free up to \(Format.bytes(unused))" : "run `hivemind system df`")
        }
    }

    private func certificates() async throws -> [Finding] {
        let view = try await client.call(SecurityAPI.certificates)
        return view.value.items.compactMap { certificate in
            guard let days = certificate.daysLeft, days < Self.daysMin else { return nil }
            return Finding(
                about: "node `\(certificate.node)`",
                problem: days < 0
                    ? "the node's certificate has expired"
                    : "the node's certificate expires in \(plural(days, "day"))",
                remedy: "hivemind security certs renew \(certificate.node)")
        }
    }

    private func routes() async throws -> [Finding] {
        let routes: [WebRouteView]
        do {
            routes = try await client.call(RouteAPI.list).value.items
        } catch let error as CLIError where error.exit == .notFound {
            // Nodes of 0.1.0 have no routes.
            return []
        }
        return routes.filter { $0.state == .failing }.compactMap { route in
            route.reason.map { Finding(about: "route `\(route.address)`", problem: $0.message, remedy: $0.hint) }
        }
    }

    private func fleet() async throws -> [Finding] {
        let link: FleetView
        do {
            link = try await client.call(FleetAPI.get, query: [("consistency", "local")]).value
        } catch let error as CLIError where error.exit == .notFound {
            // Nodes before 0.3.0 have no such route.
            return []
        }
        guard link.state == .error, let name = link.name, let error = link.error else { return [] }
        return [Finding(about: "fleet `\(name)`", problem: error, remedy: "hivemind fleet status")]
    }

    private func controllers() async throws -> [Finding] {
        let failures: [ControllerFailure]
        do {
            failures = try await client.call(SystemAPI.controllerFailures).value.items
        } catch let error as CLIError where error.exit == .notFound {
            // Nodes before 0.4.0 have no such route.
            return []
        }
        // A single error is often a lost race, which the retry resolves.
        return failures.filter { $0.count > 1 || $0.reason.code == .deadlineExceeded }.map { failure in
            let isElsewhere = failure.kind != "namespace" && failure.namespace != ObjectKey.defaultNamespace
            let path = [isElsewhere ? failure.namespace : nil, failure.name].compactMap(\.self).joined(separator: "/")
            return Finding(
                about: path.isEmpty ? failure.kind : "\(failure.kind) `\(path)`", problem: failure.explanation.message,
                remedy: failure.explanation.hint)
        }
    }

    /// One finding for all data without a backup, because one command protects it all.
    private func backups() async throws -> [Finding] {
        let risks: [DataRisk]
        do {
            risks = try await client.call(RiskAPI.list).value.items.filter(\.unprotected)
        } catch let error as CLIError where error.exit == .notFound {
            // Nodes before 0.4.0 have no such route.
            return []
        }
        guard let first = risks.first else { return [] }
        let names: String = risks.prefix(5).map(\.subject).joined(separator: ", ")
        let rest: String = risks.count > 5 ? " and \(risks.count - 5) more" : ""
        return [
            Finding(
                about: "backups", problem: "there is no backup of \(names)\(rest); see `hivemind cluster risks`",
                remedy: first.hint)
        ]
    }

    private func unlimitedWork() async -> [Finding] {
        // Nodes before 0.4.0 have no such route, and the other parts report a node that does not answer.
        let all = (try? await client.call(GrantAPI.list))?.value.items ?? []
        return all.filter { $0.state == .unlimited }.map {
            Finding(about: "\($0.kind) `\($0.name)`", problem: $0.reason?.message ?? "", remedy: $0.reason?.hint)
        }
    }

    private func alerts() async throws -> [Finding] {
        let alerts = try await client.call(AlertAPI.list)
        return alerts.value.items.filter { $0.endedAt == nil }.map { alert in
            let kind = alert.kind == "cron" ? "schedule" : alert.kind
            return Finding(
                about: kind == "cluster" ? kind : "\(kind) `\(alert.name)`", problem: alert.message, remedy: alert.hint)
        }
    }

    private func apps() async throws -> [Finding] {
        let apps = try await client.call(AppAPI.list)
        return apps.value.items.flatMap { app -> [Finding] in
            let other = app.namespace == ObjectKey.defaultNamespace ? "" : " --namespace \(app.namespace)"
            // An app that is stopped as a whole is meant to be; one that runs without a service rarely works.
            let stopped = app.services.filter { $0.stopped == true && app.status != .stopped }.map { service in
                Finding(
                    about: "app `\(app.name)`", problem: "service `\(app.name)/\(service.name)` is stopped",
                    remedy: "hivemind start \(app.name)/\(service.name)\(other)")
            }
            guard app.status == .failed || app.status == .degraded || app.reason?.code == .crashLoop else {
                return stopped
            }
            let counts = app.replicas.summary
            let fault = Finding(
                about: "app `\(app.name)`", problem: app.reason.map { "\(counts): \($0.message)" } ?? counts,
                remedy: app.reason?.hint ?? "run `hivemind why app \(app.name)\(other)`")
            return [fault] + stopped
        }
    }
}
