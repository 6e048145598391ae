// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Admission
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Parse

struct ImageSBOM: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "sbom", abstract: "Print the software bill of materials (SBOM) of an image.",
        discussion: """
            Runs Trivy as a job, and prints the packages of the image as JSON. Set it up
            once with `hivemind image scanner set`.
            """,
        examples: "image sbom app:1.2 > app.cdx.json", "image sbom app:1.2 --format spdx-json > app.spdx.json")

    @Argument(help: "Name of the image.") var image: String
    @Option(
        help: "Format of the SBOM: cyclonedx or spdx-json.",
        completion: .list(SBOMRequest.Format.allCases.map(\.rawValue)))
    var format: String = "cyclonedx"
    @Option("When to look up the tag in its registry (default: always).", valueName: "policy") var pull: PullPolicy?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let (client, output) = try global.connect(scope)
        // These are the names in Syft and Docker Scout.
        let name: String = ["cyclonedx-json": "cyclonedx", "spdx": "spdx-json"][format] ?? format
        guard let chosen = SBOMRequest.Format(rawValue: name) else {
            throw CLIError.usage("invalid --format `\(format)`", hint: "use cyclonedx or spdx-json")
        }
        let request: SBOMRequest = SBOMRequest(image: image, pull: pull, format: chosen)
        let reply: APIReply = try await LoginHandover(client: client, terminal: output.terminal).retrying {
            try await client.send(ScanAPI.sbom, body: request, timeout: .seconds(1_830))
        }
        try output.show(json: reply.body, names: [image]) { _ in String(utf8: reply.body) }
    }
}
