// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model

extension ContainerDocument {
    /// The prefix of each line in `docker logs --details`: the values that the log options `labels` and `env` name, and a space.
    func logAttributes() throws -> String {
        let options: [String: String] = container.overrides["HostConfig"]?["LogConfig"]?["Config"]?.textMap ?? [:]
        let shown: JSONValue = isRedacted ? Redaction.config(config) : config
        var variables: [String: String] = [:]
        for entry in shown["Env"]?.textList ?? [] {
            if case (let name, let value?) = entry.halves(at: "=") { variables[name] = value }
        }
        var chosen: [String: String] = [:]
        for (option, values) in [("labels", labels), ("env", variables)] {
            for name in (options[option] ?? "").splitBytes(at: ",") { chosen[name] = values[name] ?? chosen[name] }
        }
        let pairs: [String] = chosen.sorted { $0.key < $1.key }.map {
            "\(percentEncoded($0.key))=\(percentEncoded($0.value))".replacingBytes("%20", with: "+")
        }
        let text: String = pairs.joined(separator: ",")
        guard text.utf8.count <= 4096 else {
            throw DockerError(400, "the log attributes are larger than 4 KiB; read the log without `details`")
        }
        return text + " "
    }
}
