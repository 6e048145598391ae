// SPDX-License-Identifier: Apache-2.0
package import Compose
internal import FoundationEssentials
internal import Kubernetes
internal import Model

/// Makes a chart's `lookup` calls find the Secrets and ConfigMaps of the previous revision and of the namespace. Charts use `lookup` to keep generated
/// passwords, and under `helm template` it finds nothing.
package enum HelmLookup {
    private struct Object: Encodable {
        var apiVersion: String = "v1"
        var kind: String
        var metadata: [String: String]
        var data: [String: String]
    }

    /// The secrets and configs of the release's namespace.
    package struct Stored: Sendable {
        package var secrets: [String] = []
        package var configs: [String: String] = [:]

        package init() {}
    }

    /// The API returns no secret values, so a chart gets a placeholder: this text, the secret's name and a random part.
    private static let placeholder: String = "hivemind-unreadable:"

    /// The stored secrets whose placeholders a manifest contains.
    /// - Returns: in `same` those that are only the value of their own key, and in `copied` all others.
    package static func placeholders(in documents: [Value]) -> (same: Set<String>, copied: Set<String>) {
        var same: Set<String> = [], copied: Set<String> = []
        func visit(_ value: Value, _ key: String, of secret: String?) {
            for entry in value.map?.entries ?? [] { visit(entry.value, entry.key, of: secret) }
            for item in value.list ?? [] { visit(item, "", of: secret) }
            guard let text: String = value.text else { return }
            for plain in [text, Data(base64Encoded: text).map { String(decoding: $0, as: UTF8.self) } ?? ""] {
                let parts: [Substring] = plain.split(separator: placeholder, omittingEmptySubsequences: false)
                for part in parts.dropFirst() {
                    let name: String = String(part.prefix { $0 != ":" })
                    let isSame: Bool =
                        secret.map { KubeData.name(.secret, $0, key) } == name
                        && plain.count == "\(placeholder)\(name):\(UUID())".count
                    if isSame { same.insert(name) } else { copied.insert(name) }
                }
            }
        }
        for document in documents {
            visit(document, "", of: document["kind"]?.text == "Secret" ? document["metadata"]?["name"]?.text : nil)
        }
        return (same, copied)
    }

    /// The template that answers the calls which `rewrite` produces.
    package static func definition(_ previous: [Value], _ stored: Stored, namespace: String) throws -> String {
        var objects: [String: Object] = [:]
        func add(_ kind: String, _ stored: String, _ value: String) {
            // Both parts of `NAME.KEY` may contain dots.
            for dot in stored.indices where stored[dot] == "." {
                let name: String = String(stored[..<dot])
                let empty: Object = Object(kind: kind, metadata: ["name": name, "namespace": namespace], data: [:])
                objects["v1/\(kind)/\(namespace)/\(name)", default: empty].data[String(stored[dot...].dropFirst())] =
                    value
            }
        }
        for (name, value) in stored.configs { add("ConfigMap", name, value) }
        for name in stored.secrets {
            add("Secret", name, Data("\(placeholder)\(name):\(UUID())".utf8).base64EncodedString())
        }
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
