// SPDX-License-Identifier: Apache-2.0
import APIModel
import FeatureAPI
import Model

@testable import Compose
@testable import Projects

extension FuzzTarget {
    /// The daemon runs these in a child process with its own limits, so the inputs are smaller than a request may be.
    static let compose: [FuzzTarget] = [
        FuzzTarget("yaml", kib: 256) { _ = try PlainDocuments.read($0.bytes, file: "input.yaml") },
        FuzzTarget("compose", kib: 64) { try check($0[0], variables: $0[1]) },
        FuzzTarget("compose-forms", kib: 64) { try check($0.text, variables: "") },
        FuzzTarget("interpolation", kib: 256) { input in
            var interpolation: Interpolation = Interpolation { ["A": "value", "EMPTY": ""][$0] }
            _ = try interpolation.expand(input.text)
        },
        FuzzTarget("env-file", kib: 256) { input in
            var file: VariableFile = VariableFile(file: ".env", lookup: { _ in nil })
            var raw: VariableFile = file
            raw.readRaw(input.text)
            file.read(input.text)
            try accept(if: !file.variables.isEmpty)
        },
        FuzzTarget("model-definition", kib: 64) { input in
            try accepted(ModelServeFile.check(ServedModelCheckRequest(text: input.text)).service)
        },
        FuzzTarget("coolify-template", kib: 64) { try convert(["a.yaml": $0.text]) },
        FuzzTarget("template-catalog", kib: 64) { try convert(["templates.json": $0.text]) },
    ]

    private static func convert(_ files: [String: String]) throws {
        for template in try TemplateReader.catalog(of: files).templates.prefix(3) where template.compose != nil {
            var instance: TemplateInstance = TemplateInstance(template, app: "app")
            instance.domain = "example.com"
            _ = try TemplateReader.answer(.convert(instance))
        }
    }

    private static func check(_ text: String, variables: String) throws {
        let request: ComposeCheckRequest = ComposeCheckRequest(text: text, name: "app", variables: variables)
        try accept(if: !SentProject.check(request, volumes: []).services.isEmpty)
    }
}
