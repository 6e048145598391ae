// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Compose
internal import FeatureAPI
internal import Model

/// Rejects a commit in which a missing variable would empty a value of the running app, or a part of one.
///
/// No user reviews the deploy of a commit. A value that the file itself deletes or leaves empty is meant that way.
struct EmptiedValues {
    let project: Project
    let job: ProjectJob

    func check() throws(CLIError) {
        for service in project.services {
            let name: String = ObjectName.make(service.name)
            guard let running = job.cluster.services.first(where: { $0.name == name }) else { continue }
            for variable in service.environment {
                let old: String = running.environment[variable.name] ?? ""
                guard let missing = missingVariable(in: variable, old: old) else { continue }
                throw refusal("service `\(service.name)` would lose its value of `\(variable.name)`", missing)
            }
            try check("command", of: service, old: running.command, new: service.command)
            try check("entrypoint", of: service, old: running.entrypoint, new: service.entrypoint)
        }
    }

    private func check(_ key: String, of service: Project.Service, old: [String]?, new: [String]?) throws(CLIError) {
        let missing: String? = missingVariable(from: (old ?? []).joined(), to: (new ?? []).joined()) { blank in
            blank.key == key && (blank.service ?? service.name) == service.name && new != nil
        }
        guard let missing else { return }
        throw refusal("service `\(service.name)` would lose a part of its \(key)", missing)
    }

    private func missingVariable(in variable: Project.Variable, old: String) -> String? {
        let (name, new): (String, String) = (variable.name, variable.value ?? "")
        // A name without a value takes the variable of the same name.
        let isPassedOn: Bool = variable.value == nil || project.origin.values[name] == ""
        if isPassedOn, new.isEmpty, !old.isEmpty, !job.clearedVariables.contains(name) { return name }
        return missingVariable(from: old, to: new) { blank in
            // Under another key, the same text is that of a variable in `.env` which this value repeats.
            blank.text == "\(name)=\(new)" || blank.text == new && (blank.key == name || !new.isEmpty)
        }
    }

    /// - Parameter isInValue: whether a blank belongs to the new value.
    private func missingVariable(from old: String, to new: String, isInValue: (BlankUse) -> Bool) -> String? {
        guard new.utf8.count < old.utf8.count else { return nil }
        // An optional variable was probably empty before, if the commit has also changed the text around it.
        let hasOnlyLostText: Bool = Self.isSubsequence(new, of: old)
        let blank: BlankUse? = project.origin.blanks.first { blank in
            !job.clearedVariables.contains(blank.variable) && (hasOnlyLostText || !blank.hasFallback)
                && isInValue(blank)
        }
        return blank?.variable
    }

    private static func isSubsequence(_ part: String, of whole: String) -> Bool {
        var rest: Substring.UTF8View = part[...].utf8
        for byte in whole.utf8 where byte == rest.first { rest = rest.dropFirst() }
        return rest.isEmpty
    }

    private func refusal(_ loss: String, _ variable: String) -> CLIError {
        // A preview has another name than its source.
        let (app, flag): (String, String) =
            job.previewDomain == nil ? (job.app.name, "--env") : ("APP", "--preview-env")
        return .usage(
            "\(loss), because the variable `\(variable)` is unset or empty",
            hint: "set it with `hivemind app source set \(app) \(flag) \(variable)=VALUE`, or confirm its removal with "
                + "`\(flag)-rm \(variable)`")
    }
}
