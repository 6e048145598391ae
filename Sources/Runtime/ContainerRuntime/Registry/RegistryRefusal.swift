// SPDX-License-Identifier: Apache-2.0
internal import Model

/// As whom a registry was asked.
struct RegistryVisitor: Hashable, Sendable {
    /// Whose login was taken; nil for anybody.
    var user: String?
    /// Whose login was not.
    var refusedUser: String?
    /// Why the cluster's login could not be shown.
    var missing: String?
    /// What came of asking for a token, when none came.
    var token: String?
}

/// What an answer that is none means, and what to do next. Pure.
struct RegistryRefusal {
    /// As people write it.
    var registry: String
    /// `https://mirror.example` where that is not the registry itself.
    var mirror: String?
    var status: Int
    /// The registry's own words.
    var said = ""
    var retryAfterSeconds: Int?
    var visitor = RegistryVisitor()

    private var source: String { mirror.map { "mirror \($0)" } ?? "registry \(registry)" }
    private var login: String { "hivemind registry login \(RegistryName.canonical(registry)) -u USER" }
    private var isHub: Bool { RegistryName.canonical(registry) == RegistryName.hub }

    /// - Parameter what: was asked for, `manifest 1.0`.
    func error(_ what: String, of reference: ImageReference) -> ImageError {
        let detail = [
            "status \(status)", said.isEmpty ? nil : String(said.prefix(300)), visitor.token,
        ].compactMap { $0 }.joined(separator: ", ")
        var error: ImageError
        switch status {
        case 401, 403: error = denial(reference, detail)
        case 404:
            error = ImageError(
                .imageNotFound, "image \(reference) was not found in \(source) (\(what): \(detail))",
                hint: "check the name and tag, or push the image"
                    + (visitor.user == nil ? "; for a private image, log in first: \(login)" : ""))
        case 429:
            error = ImageError(
                .registryUnreachable, "\(source) is rate-limiting pulls (\(detail))", hint: advice, isTransient: true
            )
        case 400..<500 where status != 408:
            error = ImageError(
                .registryDenied, "\(source) rejected the request for \(reference) as invalid (\(detail))",
                hint: "check that \(registry) is an image registry and that the port is correct")
        default:
            error = ImageError(
                .registryUnreachable, "\(source) returned an error for \(what) of \(reference) (\(detail))",
                hint: "try again later: the error is on the registry's side", isTransient: true)
        }
        error.retryAfterSeconds = retryAfterSeconds
        let isRefused = [401, 403].contains(status) && visitor.user ?? visitor.refusedUser != nil
        let isLimited = status == 429 && visitor.user == nil
        if isRefused || isLimited, mirror == nil, visitor.missing == nil {
            // `registryWithoutLogin` would make the CLI replace a stored login, and then delete it.
            error.reason.cause = .registryLogin
            error.reason.subject =
                ScopedName(owner: reference.owner, name: RegistryName.canonical(registry)).description
        }
        return error
    }

    /// - Parameter what: was to be stored.
    func pushError(_ what: String, of reference: ImageReference) -> ImageError {
        let words = said.isEmpty ? "status \(status)" : "status \(status), \(said.prefix(300))"
        switch status {
        case 401, 403:
            var error = error(what, of: reference)
            if visitor.user != nil { error.reason.hint = "log in as a user with push permission: \(login)" }
            return error
        case 404:
            return ImageError(
                .imageNotFound, "\(source) has no repository \(reference.name) (\(words))",
                hint: "create the repository first: some registries require this before the first push")
        case 400..<500 where status != 408 && status != 429:
            return ImageError(
                .registryDenied, "\(source) rejected \(what) of \(reference) (\(words))",
                hint: "check the name and tag; a proxy in front of the registry may limit the request size")
        default: return error(what, of: reference)
        }
    }

    private func denial(_ reference: ImageReference, _ detail: String) -> ImageError {
        if let missing = visitor.missing {
            return ImageError(
                .registryUnreachable,
                "\(source) requires a login for \(reference.name), and the cluster's login is unavailable: \(missing)",
                hint: "the pull is retried automatically; to save the login again: \(login)", isTransient: true)
        }
        if let user = visitor.user ?? visitor.refusedUser {
            return ImageError(
                .registryDenied, "\(source) denied user `\(user)` access to \(reference.name) (\(detail))",
                hint: "log in again if the password or token has changed, or log in as a user with pull "
                    + "permission: \(login)")
        }
        var error = ImageError(
            .registryDenied, "\(source) denied anonymous access to \(reference.name) (\(detail))",
            hint: "check the image name; if it is correct, log in: \(login)")
        error.registryWithoutLogin = RegistryName.canonical(registry)
        return error
    }

    /// Against a limit.
    private var advice: String {
        let wait = retryAfterSeconds.map { "wait \($0) s" } ?? "wait"
        if isHub, visitor.user == nil { return "log in for a higher limit: \(login); or \(wait) and try again" }
        return "\(wait) and try again, or use a mirror: hivemind daemon --registry-mirror"
    }
}
