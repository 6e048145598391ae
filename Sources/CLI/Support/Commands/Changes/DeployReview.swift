// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import BaseText
package import Console
package import Model

/// What a deploy would do to the app that is there, said before it happens.
package struct DeployReview: Sendable {
    package let app: String
    package let losses: [Loss]
    private let writes: SharedWrites
    private let current: CurrentApp?

    /// - Parameter change: made of the same flags as `spec`.
    package init(app: String, spec: ServiceSpec, change: ServiceChange, current: CurrentApp?) {
        self.app = app
        self.current = current
        let services = current?.services ?? []
        let there = services.first { $0.name == spec.name }
        var written = ServiceChange.normalised(spec)
        // The daemon mounts them again where the image declares a volume, unless the deploy is one that gets none. Whether it
        // does is not known here, and one mounted by hand may have the same name.
        let declared = there?.mounts.filter { current?.isOfImage($0, spec.name) == true } ?? []
        let again = ImageVolumes.mounts(declared.map(\.target), for: written, of: app, kept: declared)
        written.mounts += again
        losses =
            Loss.all(from: services.map { $0.name == spec.name ? change.applied(to: $0) : $0 }, to: [written])
            + again.map {
                Loss(
                    isGrave: false,
                    text: "`\(spec.name)` keeps \(Format.mount($0)) only if its image declares a volume there")
            }
        writes = SharedWrites(from: there, to: written)
    }

    /// Warns, and asks on a terminal about what is grave.
    /// - Returns: headers for the write: a yes is about the app as it was shown.
    /// - Throws: `CLIError` after a no.
    package func settle(_ terminal: Terminal, yes: Bool) throws(CLIError) -> [String: String] {
        for loss in losses { terminal.note("warning: \(loss.text.printable)") }
        if !losses.isEmpty { terminal.note("hint: \(way(terminal).printable)") }
        let isAsking = losses.contains(where: \.isGrave) && !yes && terminal.canAsk
        try terminal.warn(of: writes, before: "deploy `\(app)` anyway", yes: yes || isAsking)
        guard isAsking, let current else { return [:] }
        try terminal.confirm("deploy `\(app)` anyway", yes: false)
        return ["If-Match": "\"\(current.version)\""]
    }

    /// The command that keeps what would be lost.
    private func way(_ terminal: Terminal) -> String {
        guard let current, current.service(nil).map({ current.services[$0].name }) == app else {
            let names = current?.services.map(\.name).joined(separator: ", ") ?? ""
            return "run `hivemind app update \(app) --service NAME` to change one service (\(names)) and keep the "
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
        let isPlain = word.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_./:=,@%+".contains($0)) }
        if isPlain, !word.isEmpty { return word }
        return word.singleQuoted
    }
}
