// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Compose
internal import Console
internal import Deploys
internal import Model
internal import Projects

/// The definition a verb is about.
struct ModelServeFileOption: ParsableArguments {
    @Option(
        name: [.customShort("f"), .long], help: "Model definition file, or - for standard input.",
        completion: .file(extensions: ["yaml", "yml"]))
    var file: String

    func read(_ terminal: Terminal) throws -> ModelServeFile {
        let source = InputSource(argument: file)
        let bytes = try terminal.readFile(source)
        do throws(ComposeError) { return try ModelServeFile(bytes, file: source.name) } catch {
            throw CLIError.faults(error)
        }
    }

    /// - Throws: what the file has wrong.
    func definition(_ terminal: Terminal) throws -> ServedModelDefinition {
        let file = try read(terminal)
        guard file.faults.isEmpty else {
            throw CLIError.usage(
                file.faults.map(\.text).joined(separator: "\n"),
                hint: file.faults.compactMap(\.what.hint).first ?? "nothing was changed")
        }
        return file.definition
    }
}

/// An app that is a served model.
struct ModelServeApp: Sendable {
    let app: AppView
    let service: ServiceView
    let label: ServedModelLabel

    /// Nil for any other app.
    init?(_ app: AppView) {
        let found = app.services.compactMap { service in ServedModelLabel(service.spec).map { (service, $0) } }.first
        guard let found else { return nil }
        self.app = app
        service = found.0
        label = found.1
    }

    static func find(_ name: String, _ client: Client) async throws -> ModelServeApp {
        guard let answer = try await ifFound({ try await client.call(AppAPI.get, name) }) else {
            throw CLIError(
                .notFound, "no served model `\(name)`",
                hint: "run `hivemind model status` to list served models, or `hivemind model ls` to list installed "
                    + "models")
        }
        guard let model = ModelServeApp(answer.value) else { throw noModel(name) }
        return model
    }

    static func noModel(_ name: String) -> CLIError {
        CLIError(
            .conflict, "app `\(name)` exists but is not a model",
            hint: "use another model name; run `hivemind model status` to list served models")
    }
}
