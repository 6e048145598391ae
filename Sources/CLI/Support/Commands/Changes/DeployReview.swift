// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
internal import BaseText
package import Console
internal import Model

/// Shows what `app deploy` removes from the app that is there, and asks before it on a terminal.
package struct DeployReview: Sendable {
    private let app: String
    private let current: CurrentApp?
    /// The losses that the flags ask for, such as fewer replicas: an update with the same flags has them too.
    private let intended: [DeployLoss]
    private var shown: [DeployLoss] = []

    /// - Parameter change: made of the same flags as the only service of `request`.
    package init(app: String, request: PutAppRequest, change: ServiceChange, current: CurrentApp?) {
        self.app = app
        self.current = current
        let spec: ServiceSpec = request.services[0]
        let there: ServiceSpec? = current?.services.first { $0.name == spec.name }
        intended = there.map { DeployLoss.between([$0], [change.applied(to: $0)]) } ?? []
    }

    /// Whether `settle` needs a plan. Without a question, the answer of the deploy names the losses soon enough.
    package func needsPlan(_ terminal: Terminal, yes: Bool) -> Bool { current != nil && !yes && terminal.canAsk }

    /// Warns, and asks on a terminal about what is grave.
    /// - Returns: headers for the write: a yes is about the app as it was shown.
    /// - Throws: `CLIError` after a no.
    package mutating func settle(_ plan: AppPlanView?, _ terminal: Terminal, yes: Bool) throws -> [String: String] {
        guard needsPlan(terminal, yes: yes), let current else { return [:] }
        shown = plan?.losses ?? []
        show(shown, terminal)
        guard shown.contains(where: { $0.isGrave && !isIntended($0) }) else { return [:] }
        try terminal.confirm("deploy `\(app)` anyway", yes: false)
        return ["If-Match": "\"\(plan?.version ?? current.version)\""]
    }

    /// Prints the losses of the accepted deploy that `settle` has not shown.
    package func report(_ answer: AppView, _ terminal: Terminal) {
        show((answer.losses ?? []).filter { !shown.contains($0) }, terminal)
    }

    private func isIntended(_ loss: DeployLoss) -> Bool {
        intended.contains { ($0.kind, $0.service, $0.name) == (loss.kind, loss.service, loss.name) }
    }

    /// A volume that is unmounted is named even if a flag replaces it.
    private func show(_ losses: [DeployLoss], _ terminal: Terminal) {
        terminal.warn(of: losses.filter { $0.kind == .volume || !isIntended($0) })
        if !losses.allSatisfy(isIntended) { terminal.note("hint: \(way(terminal).printable)") }
    }

    /// The command that keeps what would be lost.
    private func way(_ terminal: Terminal) -> String {
        guard let current, current.service(nil).map({ current.services[$0].name }) == app else {
            let names = current?.services.map(\.name).joined(separator: ", ") ?? ""
            let flag: String = current.map { ObjectKey.flag(namespace: $0.namespace) } ?? ""
            return
                "run `hivemind app update \(app) --service NAME\(flag)` to change one service (\(names)) and keep the "
                + "rest"
        }
        return
            "to keep the current settings: hivemind "
            + "\(Self.update(insteadOf: terminal.arguments, hidesValues: !terminal.isErrorTTY))"
    }

    /// The same words for an update.
    /// - Parameter hidesValues: of variables and of the command: the output of a script is kept, and read by others.
    package static func update(insteadOf arguments: [String], hidesValues: Bool) -> String {
        func value(_ variable: String) -> String {
            guard hidesValues, let equals = variable.firstIndex(of: "=") else { return quoted(variable) }
            return variable[..<equals] + "=…"
        }
        var words: [String] = []
        var isValue = false
        var rest = arguments[...]
        // `hivemind deploy` is short for `hivemind app deploy`.
        if rest.first == "deploy" { words.append("app") }
        while let word = rest.popFirst(), word != "--" {
            if !isValue, word == "--plan" {
                // It is about the deploy.
                _ = rest.popFirst()
            } else if isValue {
                words.append(value(word))
                isValue = false
            } else if word.hasPrefix("--env=") || word.hasPrefix("-e") {
                // `--env=A=1`, `-eA=1`, or the value is the next word.
                let flag = word.hasPrefix("-e") ? "-e" : "--env="
                isValue = word == "-e"
                words.append(isValue ? flag : flag + value(String(word.dropFirst(flag.count))))
            } else if !["-y", "--yes"].contains(word) {
                isValue = word == "--env"
                words.append(words == ["app"] && word == "deploy" ? "update" : quoted(word))
            }
        }
        if !rest.isEmpty { words += ["--"] + (hidesValues ? ["…"] : rest.map(quoted)) }
        return words.joined(separator: " ")
    }

    /// For a shell.
    private static func quoted(_ word: String) -> String {
        let isPlain = word.allSatisfy { $0.isASCIIAlphanumeric(or: "-_./:=,@%+") }
        if isPlain, !word.isEmpty { return word }
        return word.singleQuoted
    }
}
