// SPDX-License-Identifier: Apache-2.0
internal import BaseText
package import Model

/// Rejects a deploy in which an unset variable would empty a value of the running app, or a part of one. Pure.
package struct EmptiedValues: Sendable {
    /// The `subject` of the rejection names the variable.
    package static let subject: String = "variable"

    private let present: [ServiceSpec]
    private let last: KeptProject?

    /// - Parameter last: the project of the last deploy, if the cluster has kept it.
    package init(present: [ServiceSpec], last: KeptProject?) { (self.present, self.last) = (present, last) }

    /// - Parameter services: those that the app is to have.
    package func check(_ request: PutAppRequest, services: [ServiceSpec]) throws(Problem) {
        for use in request.unset ?? [] {
            guard let loss: String = loss(by: use, request, services) else { continue }
            throw Problem(
                .invalidSpec, "the variable `\(use.name)` is not set, so \(loss): nothing was deployed",
                hint: "set it in the environment or in .env; to deploy without a value, set it to an empty one"
            ).about(Problem.Subject(kind: Self.subject, name: use.name))
        }
    }

    private func loss(by use: UnsetVariable, _ request: PutAppRequest, _ services: [ServiceSpec]) -> String? {
        let (old, new): (ServiceSpec?, ServiceSpec?) = (
            present.first { $0.name == use.service }, services.first { $0.name == use.service }
        )
        let parts: [String] = use.value?.splitBytes(at: "/", maxSplits: 1) ?? []
        let (name, owner): (String, String) = (parts.last ?? "", "service `\(use.service ?? "")`")
        // Beside a variable that was unset before, an edit may shorten the rest of the value.
        let isEdit: Bool =
            last?.lacks(use.name) == true
            && (last?.files != request.project?.files || last?.variables != request.project?.variables)
        func shrinks(_ before: String?, _ after: String?) -> Bool {
            let count: Int = after?.utf8.count ?? 0
            return count < before?.utf8.count ?? 0 && (count == 0 || !isEdit)
        }
        let other: String = "the app would lose its value of `\(name)`"
        switch parts.first {
        case "environment":
            let text: String = "\(owner) would lose its value of `\(name)`"
            return shrinks(old?.environment[name], new?.environment[name]) ? text : nil
        case "command", "entrypoint":
            let words: (ServiceSpec?) -> String? = { (name == "command" ? $0?.command : $0?.entrypoint)?.joined() }
            return shrinks(words(old), words(new)) ? "\(owner) would lose a part of its \(name)" : nil
        case "variable": return shrinks(last?.value(of: name), request.project?.value(of: name)) ? other : nil
        case "secret":
            let content: SecretBytes? = request.files?.first { $0.key == FileKey(.secret, name) }?.data
            guard let content, let mark: String = last?.secretMarks?[name] else { return nil }
            return mark == PutAppRequest.mark(of: content.bytes) ? nil : other
        default:
            return shrinks(last?.value(of: use.name), nil) ? "the app would lose the value of its last deploy" : nil
        }
    }
}

extension KeptProject {
    /// A `.env` that a service reads is kept as a file, and `variables` does not repeat it.
    fileprivate func value(of name: String) -> String? {
        if let variable: Variable = variables.first(where: { $0.name == name }) { return variable.value?.text }
        let lines: [String] = files.first { $0.path == ".env" }?.text.text.splitBytes(at: "\n") ?? []
        let line: String? = lines.last { $0.hasBytePrefix("\(name)=") || $0.hasBytePrefix("export \(name)=") }
        return line.map { String($0.drop { $0 != "=" }.dropFirst()) }
    }

    /// Whether the project was deployed with this variable unset or empty.
    fileprivate func lacks(_ name: String) -> Bool {
        guard partial != true, value(of: name)?.isEmpty != false else { return false }
        return files.contains { $0.text.text.containsBytes("${\(name)") || $0.text.text.containsBytes("$\(name)") }
    }
}
