// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

extension Change {
    /// Keeps a reply with hidden values from being written back over the real ones.
    func refusePlaceholders() throws {
        guard try hasPlaceholder() else { return }
        throw Problem(
            .invalidSpec,
            "the request has the placeholder `\(HiddenValues.placeholder)` instead of a value: nothing was changed",
            hint: "it was read without the permission `secret`; fill in the real values, or change single settings "
                + "with `hivemind app update`")
    }

    private func hasPlaceholder() throws -> Bool {
        func isPlaceholder(_ data: String?) -> Bool {
            data == HiddenValues.placeholder || data == HiddenValues.placeholder + "\n"
        }
        if case .putConfig(let body) = self { return isPlaceholder(body.data) }
        let impact: ChangeImpact = impact
        if case .deployApp(_, let files)? = impact.access, files.contains(where: { isPlaceholder($0.data) }) {
            return true
        }
        if case .services(let services)? = impact.deployment { return try HiddenValues.hasPlaceholder(services) }
        switch impact.work {
        case .autoscale(_, _, let command)?: return try HiddenValues.hasPlaceholder(command)
        case .backup(_, let rule)?: return try HiddenValues.hasPlaceholder(rule)
        case .deployment?, .schedule?, .rename?, nil: return false
        }
    }
}
