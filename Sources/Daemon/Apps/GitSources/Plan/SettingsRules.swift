// SPDX-License-Identifier: Apache-2.0
internal import BaseText
package import FeatureAPI
package import Model

extension SourceSettings {
    package var intervalMilliseconds: Int64 { Self.milliseconds(interval) ?? 15_000 }
    package var deployTimeoutMilliseconds: Int64 { Self.milliseconds(deployTimeout) ?? 1_800_000 }
    var previewMilliseconds: Int64 { Self.milliseconds(previewTtl) ?? 7 * 86_400_000 }

    package var previewCopies: [(name: String, source: String)] {
        (previewSecrets ?? []).map { (text: String) -> (name: String, source: String) in
            let name = String(text.prefix { $0 != "=" })
            return (name, name == text ? name : String(text.dropFirst(name.count + 1)))
        }
    }

    package var secretNames: [String] { [credentials, webhookSecret].compactMap { $0 } + previewCopies.map(\.source) }

    package func url() throws(Problem) -> GitURL {
        guard let git else { throw Self.invalid("a new source needs the URL of its repository (--git)").at("git") }
        return try Problem.at("git", GitURL(git))
    }

    /// The valid settings after a request, without its variables.
    package func applying(_ request: SourceSettings) throws(Problem) -> SourceSettings {
        var new: SourceSettings = self
        if request.git != nil {
            (new.git, new.branch, new.path) = (request.git, nil, nil)
            // One server must not get the credentials of another.
            if try request.url().origin != (try? url())?.origin {
                (new.credentials, new.knownHosts, new.ca) = (nil, nil, nil)
            }
        }
        func take<Value: Collection>(_ fields: [WritableKeyPath<SourceSettings, Value?>]) {
            for field in fields {
                if let value: Value = request[keyPath: field] { new[keyPath: field] = value.isEmpty ? nil : value }
            }
        }
        let texts: [WritableKeyPath<SourceSettings, String?>] = [
            \.branch, \.path, \.interval, \.deployTimeout, \.credentials, \.knownHosts, \.ca, \.webhookSecret,
            \.previewDomain, \.previewTtl, \.environment,
        ]
        take(texts)
        // CI systems provide the branch in this form.
        new.branch = new.branch.map { String($0.trimmingPrefix("refs/heads/")) }
        if request.previewDomain == "" { (new.previewBranches, new.previewTtl, new.previewSecrets) = (nil, nil, nil) }
        take([\SourceSettings.domains, \SourceSettings.previewBranches, \SourceSettings.previewSecrets])
        if let bytes: Int64 = request.buildMemoryBytes { new.buildMemoryBytes = bytes == 0 ? nil : bytes }
        new.previewDomain = new.previewDomain?.lowercased()
        if request.previews != nil || new.previewDomain != previewDomain {
            new.previews = request.previews == true ? true : nil
        }
        let files: [String?] = [request.env?.text, request.previewEnv?.text, request.ca, request.knownHosts]
        guard files.allSatisfy({ ($0 ?? "").utf8.count <= 65_536 }) else {
            throw Self.invalid("files with variables, certificates or host keys may have at most 64 KiB")
        }
        try new.validate()
        try Problem.at("domains", ProjectDomain.all(new.domains ?? []))
        try new.validatePreviews()
        return new
    }

    private func validate() throws(Problem) {
        let scheme: GitURL.Scheme = try url().scheme
        if scheme == .ssh, credentials == nil {
            let set: FixAction = FixAction(.secretSet, ["NAME"], options: [("file", "KEY")], needsInput: true)
            throw Problem(
                .badRequest, "an ssh URL needs a private key",
                advice: "store it with `\(set)`, and add --credentials NAME"
            ).at("credentials")
        }
        if scheme == .git, credentials != nil {
            throw Self.invalid("the git protocol has no credentials: use https or ssh").at("credentials")
        }
        if scheme == .file, credentials != nil {
            throw Self.invalid("a repository on the node needs no credentials").at("credentials")
        }
        if scheme != .https, ca != nil { throw Self.invalid("a CA certificate needs an https URL").at("ca") }
        if scheme != .ssh, knownHosts != nil { throw Self.invalid("host keys need an ssh URL").at("known_hosts") }
        if let branch, !Branches.isName(branch) {
            throw Self.invalid("invalid branch name \(Validation.shown(branch))").at("branch")
        }
        if let path {
            guard !path.hasBytePrefix("/"), !path.splitBytes(at: "/").contains(".."), path.utf8.count <= 1_000,
                path.utf8.allSatisfy({ $0 >= 32 })
            else {
                throw Self.invalid("path \(Validation.shown(path)) must be relative and inside the repository").at(
                    "path")
            }
        }
        try Problem.at("interval", Self.check(interval, "interval", days: 7))
        try Problem.at("deploy_timeout", Self.check(deployTimeout, "deploy timeout", days: 1))
        if let buildMemoryBytes, buildMemoryBytes < 16 << 20 {
            throw Self.invalid("a build needs at least 16 MiB of memory").at("build_memory_bytes")
        }
        if let credentials { try Problem.at("credentials", Validation.secretName(credentials)) }
        if let webhookSecret { try Problem.at("webhook_secret", Validation.secretName(webhookSecret)) }
        for name in previewCopies.map(\.source) + previewCopies.map(\.name) {
            try Problem.at("preview_secrets", Validation.secretName(name))
        }
    }

    private func validatePreviews() throws(Problem) {
        guard let previewDomain else {
            if previewBranches == nil, previewTtl == nil, previewSecrets == nil { return }
            throw Self.invalid("previews need a domain (--preview-domain)").at("preview_domain")
        }
        guard previewDomain.utf8.count <= 180, (try? WebAddress("a.\(previewDomain)"))?.domain == "a.\(previewDomain)"
        else {
            throw Self.invalid("invalid preview domain \(Validation.shown(previewDomain))").at("preview_domain")
        }
        try Problem.at("preview_ttl", Self.check(previewTtl, "preview TTL", days: 365))
        guard (previewBranches ?? []).count <= 50, previewCopies.count <= 50 else {
            throw Self.invalid("previews may have at most 50 branch patterns and 50 secrets").at("preview_branches")
        }
        for pattern in previewBranches ?? [] where !Branches.isName(pattern.replacingBytes("*", with: "x")) {
            throw Self.invalid("invalid branch pattern \(Validation.shown(pattern))").at("preview_branches")
        }
    }

    private static func check(_ text: String?, _ name: String, days: Int64) throws(Problem) {
        guard let text, text.utf8.count > 40 || !(1_000...days * 86_400_000).contains(milliseconds(text) ?? 0) else {
            return
        }
        throw invalid("the \(name) must be a duration from 1s to \(days)d, not \(Validation.shown(text))")
    }

    private static func milliseconds(_ text: String?) -> Int64? { text.flatMap { try? DurationText.milliseconds($0) } }

    private static func invalid(_ message: String) -> Problem {
        Problem(.badRequest, message, hint: "see the examples in `hivemind app source set --help`")
    }
}
