// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct AppSchema: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "schema", abstract: "Print the JSON Schema of an app specification.",
        discussion: """
            Editors and programs can use the schema to validate the body of
            `PUT /v1/apps/{name}`. It lists every field with its values and limits.
            """,
        examples: "app schema > app.schema.json")

    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        let reply = try await global.client().send(SystemAPI.appSchema)
        try output.show(json: reply.body, names: ["app"]) { _ in
            String(utf8: JSONText.pretty(reply.body))
        }
    }
}
