// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import BaseText
internal import CommandSupport
internal import Console
internal import Kubernetes
internal import Model
internal import Projects

struct AppExport: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "export", abstract: "Export an app as Compose or Kubernetes YAML.",
        discussion: """
            `hivemind up` recreates the app from the Compose file, and
            `hivemind import kube` from the manifests. Neither has the values of secrets,
            and only a Compose file has those of configs. Settings that cannot be exported
            are reported on standard error.

            --with-data writes a project that `docker compose up` runs, with the images,
            secrets and data. It needs root and rsync on this machine.
            """,
        examples: "app export web > compose.yaml", "app export web --as kube > web.yaml",
        "app export web --with-data ./web-for-docker")

    enum Form: String, CaseIterable, ExpressibleByArgument { case compose, kube }

    @OptionGroup var app: AppNameArgument
    /// As in `export kube web`.
    @Argument(help: .hidden) var second: String?
    @Option(name: .customLong("as"), help: "Export format (default: compose).")
    var form: Form?
    @Option(
        "Write a project for Docker, with its data, to a new directory.", valueName: "directory", completion: .directory
    )
    var withData: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    /// The form may stand before the name; alone, the word is an app's name.
    private func chosen() throws -> (name: String, form: Form) {
        guard let second = second ?? app.nameOption, let first = app.name, first != second else {
            return (try app.required(), form ?? .compose)
        }
        guard let word = Form(rawValue: first), form == nil || form == word else {
            throw CLIError.usage(
                "cannot export both `\(first)` and `\(second)`: specify one app",
                hint: "to choose the format, run `hivemind app export \(second) --as kube`"
            )
        }
        return (second, word)
    }

    func run() async throws {
        let (name, form) = try chosen()
        let output = try global.result(scope)
        let view = try await global.client(scope).call(AppAPI.get, name)
        let services = CurrentApp.specs(of: view.value)
        if let withData {
            guard form == .compose else {
                throw CLIError.usage("--with-data writes only Compose projects", hint: "remove --as")
            }
            let path: String = output.terminal.absolutePath(withData)
            let losses: [String] = try await DataExport.write(view.value, to: path, global.client(scope), output)
            for loss in losses { output.terminal.note("note: not exported: \(loss.printable)") }
            return try output.show(encoding: ["not_exported": losses], names: [name]) { _ in
                "exported app `\(name)`; start it with: cd \(path.singleQuoted) && docker compose up -d\n"
            }
        }
        switch form {
        case .compose:
            let client = global.client(scope)
            let routes = try await Self.routes(of: view.value, client)
            let configs = try await Self.configs(of: services, client)
            let manual: ManualAutomation = try await ManualAutomation(of: view.value, services: services, client)
            let export = ComposeExport(app: name, manual.services, routes: routes, configs: configs)
            for loss in export.losses + manual.losses {
                output.terminal.note("note: not exported (no Compose equivalent): \(loss.printable)")
            }
            if !export.secretFiles.isEmpty {
                let list = export.secretFiles.joined(separator: ", ")
                output.terminal.note(
                    "note: secret values are not exported: Docker needs them in \(list); `hivemind up` uses the "
                        + "cluster's secrets")
            }
            if !routes.isEmpty || services.contains(where: { $0.beforeRelease != nil }) {
                output.terminal.note("note: Docker ignores the routes and migrations under x-hivemind; see --with-data")
            }
            let yaml = try JSONText.yaml(export.file)
            try output.show(json: Array(export.file.plainText.utf8), names: [name]) { _ in yaml }
        case .kube:
            let routes = try await Self.routes(of: view.value, global.client(scope))
            let export = KubeExport(app: name, services, routes: routes)
            for loss in export.losses { output.terminal.note("note: \(loss.printable)") }
            let yaml = try export.objects.map { try JSONText.yaml($0) }.joined(separator: "---\n")
            try output.show(json: Array(export.list.plainText.utf8), names: [name]) { _ in yaml }
        }
    }

    /// What they say, by name.
    private static func configs(of services: [ServiceSpec], _ client: Client) async throws -> [String: String] {
        var texts: [String: String] = [:]
        for name in Set(services.flatMap { $0[.config].map(\.name) }).sorted() {
            do {
                let config = try await client.call(ConfigAPI.get, name)
                texts[name] = config.value.data
            } catch  where error.hasExit(.notFound) {}  // It was deleted meanwhile.
        }
        return texts
    }

    private static func routes(of app: AppView, _ client: Client) async throws -> [ProjectRoute] {
        let all = try await client.call(RouteAPI.list)
        // The list has the ports that the daemon chose, and lacks the changes that a rollout has yet to make.
        let declared: [ProjectRoute] = CurrentApp.specs(of: app).flatMap { $0.routes ?? [] }
            .map { ProjectRoute(address: $0.webAddress, spec: $0.spec) }
        let manual: [ProjectRoute] = all.value.items.filter { route in
            route.namespace == app.namespace && route.spec.app == app.name && route.declared != true
                && !declared.contains { $0.address == route.address }
        }.map { ProjectRoute(address: $0.address, spec: $0.spec) }
        return (declared + manual).sorted(on: \.address)
    }
}
