// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import BaseText
internal import CommandSupport
internal import Compose
internal import Console
internal import Deploys
internal import HTTPClient
internal import Model
internal import Projects

/// A project whose folder is written and whose deploy is checked. Nothing in the cluster has changed yet.
struct PreparedMove: Sendable {
    /// The plan that the user reads.
    struct Report: Encodable, Sendable {
        var project: String
        var app: String
        var folder: String?
        var images: [String] = []
        var volumes: [String] = []
        var routes: [String] = []
        var changes: [String] = []
        var obstacles: [String] = []

        var text: String {
            let rows: [(String, [String])] = [
                ("folder", folder.map { [$0] } ?? []), ("image", images), ("volume", volumes), ("route", routes),
                ("change", changes),
                ("cannot move", obstacles),
            ]
            return "project `\(project.printable)` becomes app `\(app)`\n"
                + rows.flatMap { title, lines in lines.map { "  \(title): \($0.printable)\n" } }.joined()
        }
    }

    let plan: MovePlan
    let deploy: ProjectDeploy
    private(set) var report: Report
    /// Docker's image IDs by their names in the cluster.
    private(set) var images: [String: String] = [:]
    /// The path below `/data` of each source. Its first part is the volume.
    private(set) var places: [DockerContainer.Source: String] = [:]

    var volumes: Set<String> { Set(places.values.map { String($0.prefix { $0 != "/" }) }) }

    /// - Parameter all: the containers of the server.
    init(_ move: ProjectMove, _ all: [DockerContainer], in parent: String) async throws {
        let (client, server): (Client, DockerServer) = (move.client, move.server)
        let own: [DockerContainer] = all.filter { $0.project == move.project && !$0.isOneOff }
        guard let newest = own.max(by: { $0.text("Created") < $1.text("Created") }) else {
            throw CLIError(.notFound, "the project has no containers", hint: "run `docker compose up -d` there first")
        }
        let folder = try await MovedFolder(in: parent, newest, server)
        let (project, there, here) = try await folder.load(own)
        let contents = try await server.measure(MovePlan.sources(of: own))
        var plan = MovePlan(
            project, own, running: Set(own.filter { move.notes.stopped[$0.name] != nil }.map(\.id)), folder)
        plan.addPaths(there: there, here: here)
        plan.addMounts(contents, here: here)
        plan.addNeighbours(all.filter { other in other.isRunning && !own.contains { $0.id == other.id } })
        let hasDomain: Bool = try await client.call(ClusterAPI.get).value.domain != nil
        let fallback: String? = hasDomain ? try await client.call(RouteAPI.appDomain, move.app).value.domain : nil
        let hasRoutes: Bool = try await client.call(RouteAPI.list).value.items.contains { $0.spec.app != move.app }
        let routed: [String] = plan.addPorts(
            domains: move.notes.domains, hasProxy: fallback != nil || hasRoutes, fallback: fallback)
        if let domain = routed.first, plan.front("443") != nil, await Self.redirects(domain, on: server) {
            plan.obstacles.append(
                "port 80 redirects to HTTPS, which would loop behind the cluster's proxy; remove the project's own proxy or that redirect"
            )
        }
        let directories: [String] = plan.copies.filter { $0.source.isPath && contents[$0.source]?.kind == "d" }.map(
            \.source.name)
        try await folder.fetch(plan.files, hiding: directories)
        try folder.write(override: plan.override)

        // The variables of this shell must not replace those of the server.
        let request = ComposeRequest(environment: [:], currentDirectory: folder.path)
        var recorded: RecordedProject
        do { recorded = try RecordedProject(request, request.localFiles, origin: "up") } catch {
            throw CLIError.faults(error)
        }
        recorded.kept.domains = routed.isEmpty ? move.notes.domains : []
        try recorded.project.add(domains: routed.isEmpty ? move.notes.domains : [])
        deploy = try await ProjectDeploy(recorded, client, isSocket: move.isSocket, keepsImages: true)
        (self.plan, report) = (plan, Report(project: move.project, app: move.app, folder: folder.path))
        (report.changes, report.obstacles) = (plan.changes, plan.obstacles + deploy.plan.refused.map(\.text))
        report.changes += deploy.plan.findings.filter { $0.verdict == .changed }.map(\.text)
        report.routes = deploy.plan.routes.map { "\($0.address) to service `\($0.spec.service ?? "")`" }
        for (service, spec) in zip(recorded.project.services, deploy.plan.services) {
            add(spec, named: service.name, contents)
        }
        try await addFindings(of: own, in: project.directory, server)
    }

    private mutating func add(
        _ spec: ServiceSpec, named service: String, _ contents: [DockerContainer.Source: DockerServer.Content]
    ) {
        for copy in plan.copies where copy.service == service {
            // NFS exports and tmpfs have no volume.
            guard let volume = spec.volume(at: copy.target), let content = contents[copy.source] else { continue }
            places[copy.source] = content.kind == "f" ? "\(volume)/\(PathText.name(of: copy.source.name))" : volume
            report.volumes.append(
                "\(volume), from `\(copy.target)` of service `\(service)` (\(Format.bytes(content.bytes)))")
        }
        // An archive has other digests than the registry, so the nodes pull an image that is named by its digest.
        guard let id = plan.container(of: service)?.text("Image"), !spec.image.contains("@") else { return }
        if images[spec.image] == nil { report.images.append(spec.image) }
        if images[spec.image, default: id] != id {
            report.obstacles.append(
                "services run different versions of `\(spec.image)`; run `docker compose up -d` first")
        }
        images[spec.image] = id
    }

    /// Looks for files outside the volumes, and for what would start the project again.
    private mutating func addFindings(of containers: [DockerContainer], in directory: String, _ server: DockerServer)
        async throws
    {
        let starters: String =
            "/etc/systemd/system/*.wants/*.service /etc/rc.local /etc/crontab /etc/cron.*/* /var/spool/cron/crontabs/*"
        let leaves: String =
            #"/^A/ { p = substr($0, 3); all[p]; sub("/[^/]*$", "", p); above[p] }"#
            + " END { for (p in all) if (!(p in above)) print name, p }"
        var script: String = ""
        for container in containers {
            let ignored: [String] =
                ["/tmp", "/run", "/var/cache", "/var/log", "/docker-init"] + container.mounts.map(\.target)
            let filter: String = ignored.map { " -e \($0.singleQuoted)" }.joined()
            script +=
                "docker diff \(container.id.singleQuoted) | awk -v name=\(ObjectName.make(container.service)) '\(leaves)'"
            script += " | grep -vF\(filter) | sort | head -n 1\n"
        }
        script += "grep -lswF \(directory.singleQuoted) \(starters) | xargs -r grep -lE 'docker|compose' || true"
        for line in Set(try await server.run(script).split(separator: "\n")).sorted() {
            let (service, path): (Substring, Substring) = (line.prefix { $0 != " " }, line.drop { $0 != "/" })
            if !line.hasPrefix("/") {
                report.changes.append(
                    "files that service `\(service)` wrote outside its volumes stay behind, such as `\(path)`")
            } else if line.containsBytes("cron") {
                report.changes.append("the jobs in `\(line)` stay behind; remove any that starts the project")
            } else {
                report.obstacles.append("`\(line)` would start the project again at the next boot; disable it")
            }
        }
    }

    /// Whether the site insists on its own TLS.
    private static func redirects(_ domain: String, on server: DockerServer) async -> Bool {
        guard let address = SSHSettings(server.destination).resolveAddress() else { return false }
        let request = HTTPRequest(
            url: "http://\(address)/", headers: ["Host": domain, "X-Forwarded-Proto": "https"],
            limits: HTTPLimits(total: .seconds(10)), followsRedirects: false)
        let location: String? = try? await HTTPClient().send(request).headers["Location"]
        return ["https://\(domain)/", "https://\(domain):443/", "https://\(domain)"].contains(location)
    }

    /// The deploy request. Until the images are copied, it only serves for a plan.
    func request(_ client: Client) async throws -> PutAppRequest {
        var request: PutAppRequest = try await deploy.request(client)
        for service in request.services where images[service.image] != nil {
            // A registry may have a newer image under the same tag.
            request.pull?[service.name] = .never
            request.given = (request.given ?? [:]).merging(["image/\(service.image)": "built"]) { $1 }
        }
        return request
    }
}
