// SPDX-License-Identifier: Apache-2.0
package import Compose
internal import FoundationEssentials

/// Makes a chart's `lookup` calls find the Secrets and ConfigMaps of the previous revision. Charts use `lookup` to keep generated
/// passwords, and under `helm template` it finds nothing.
package enum HelmLookup {
    private struct Object: Encodable {
        var apiVersion: String = "v1"
        var kind: String
        var metadata: [String: String]
        var data: [String: String]
    }

    /// The template that answers the calls which `rewrite` produces.
    package static func definition(_ previous: [Value], namespace: String) throws -> String {
        var objects: [String: Object] = [:]
        for document in previous {
            guard let kind: String = document["kind"]?.text, ["Secret", "ConfigMap"].contains(kind),
                let name: String = document["metadata"]?["name"]?.text
            else { continue }
            let space: String = document["metadata"]?["namespace"]?.text ?? namespace
            var data: [String: String] = [:]
            for (key, value) in document["data"]?.map?.entries ?? [] { data[key] = value.text }
            for (key, value) in document["stringData"]?.map?.entries ?? [] {
                data[key] = value.text.map { Data($0.utf8).base64EncodedString() }
            }
            objects["v1/\(kind)/\(space)/\(name)"] = Object(
                kind: kind, metadata: ["name": name, "namespace": space], data: data)
        }
        let encoded: String = try JSONEncoder().encode(objects).base64EncodedString()
        return """
            {{- define "hivemind.lookup" }}
            {{- dig (join "/" .) (dict) ("\(encoded)" | b64dec | fromJson) | toJson }}
            {{- end }}

            """
    }

    /// Turns `lookup A B C D` into `list A B C D | include "hivemind.lookup" | fromJson`. Line numbers stay the same.
    package static func rewrite(_ template: [UInt8]) -> [UInt8] {
        var result: [UInt8] = []
        var place: Int = 0, depth: Int = 0, isInAction: Bool = false
        // The depths of parentheses at which a call still awaits the end of its arguments.
        var calls: [Int] = []
        func has(_ text: String) -> Bool { template[place...].starts(with: text.utf8) }
        func copy(_ count: Int) {
            let end: Int = min(place + count, template.count)
            result += template[place..<end]
            place = end
        }
        func copy(through end: String, escapes: Bool = false) {
            while place < template.count, !has(end) { copy(escapes && has("\\") ? 2 : 1) }
            copy(end.utf8.count)
        }
        func endCall() {
            guard calls.last == depth else { return }
            calls.removeLast()
            result += " | include \"hivemind.lookup\" | fromJson ".utf8
        }
        func isBlank(_ byte: UInt8) -> Bool { " \t\r\n".utf8.contains(byte) }
        while place < template.count {
            if !isInAction {
                copy(through: "{{")
                (isInAction, depth, calls) = (true, 0, [])
            } else if has("/*") {
                copy(through: "*/")
            } else if let quote: String = ["\"", "'", "`"].first(where: has) {
                copy(1)
                copy(through: quote, escapes: quote != "`")
            } else if has("}}") || has("-}}") {
                endCall()
                copy(through: "}}")
                isInAction = false
            } else if has("lookup"), place + 6 < template.count, isBlank(template[place + 6]),
                isBlank(template[place - 1]) || "({|=".utf8.contains(template[place - 1])
            {
                result += "list".utf8
                place += 6
                calls.append(depth)
            } else {
                if has("|") || has(")") { endCall() }
                depth += has("(") ? 1 : has(")") ? -1 : 0
                copy(1)
            }
        }
        return result
    }
}
