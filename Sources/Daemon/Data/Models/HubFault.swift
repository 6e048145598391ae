// SPDX-License-Identifier: Apache-2.0
package import Model

/// Why a hub gives no model, no file or no answer.
package struct HubFault: ReasonError, Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        case absent
        /// Whoever asks may not have it.
        case denied
        /// It asks for some patience.
        case busy
        case unreachable
        /// It does not go on where an earlier answer ended.
        case range
        /// What it says is not what it should be.
        case wrong
    }

    package var kind: Kind
    package var message: String
    package var hint: String?
    /// The same may go well later.
    var isTransient: Bool = false
    var retryAfterSeconds: Int?

    /// It says neither yes nor no: what it said last may still be true.
    var isSilence: Bool { kind == .busy || kind == .unreachable }

    /// Files that came with it are of no use: the model is gone or damaged there, or something else answers in the place of the hub.
    var isFinal: Bool { !isTransient && (kind == .absent || kind == .wrong) }

    package var reason: Reason {
        let code: Reason.Code =
            switch kind {
            case .denied: .registryDenied
            case .busy, .unreachable: .registryUnreachable
            case .absent, .range, .wrong: .volumeFailed
            }
        return Reason(code, message, hint: hint)
    }

    /// For whoever asked by the API.
    package var problem: Problem {
        let code: Problem.Code =
            switch kind {
            case .absent: .notFound
            case .denied: .forbidden
            case .busy: .busy
            case .unreachable: .registryUnreachable
            case .range, .wrong: .conflict
            }
        return Problem(code, message, hint: hint)
    }
}

/// What was asked for, and as whom.
struct HubQuestion: Hashable, Sendable {
    var hub: HubAddress
    var model: String
    var revision: String
    /// Nil when the model itself is asked about.
    var file: String?
    /// It was shown one.
    var hasToken: Bool

    private static let noToken = "HF_TOKEN is only sent to hubs that use https"

    /// What an answer that is no success means. Pure.
    /// - Parameters:
    ///   - code: of the header `X-Error-Code`.
    ///   - retryAfterSeconds: how long it wishes to be left alone.
    func refusal(_ status: Int, code: String?, retryAfterSeconds: Int?) -> HubFault {
        let page = "\(hub)/\(model)"
        switch (status, code) {
        case (401, "GatedRepo"), (403, "GatedRepo"):
            return HubFault(
                kind: .denied,
                message: hasToken
                    ? "model `\(model)` is gated, and this token has no access to it"
                    : "model `\(model)` is gated: the hub requires authentication",
                hint: hasToken
                    ? "request access at \(page)"
                    : hub.takesToken
                        ? "accept its terms at \(page), and set HF_TOKEN"
                        : "accept its terms at \(page), set HF_TOKEN and use the hub's https address: \(Self.noToken)")
        case (401, _):
            guard hasToken, code != "RepoNotFound" else {
                return HubFault(
                    kind: .denied, message: "`\(hub.host)` has no public model `\(model)`",
                    hint: hub.takesToken
                        ? "check the model name; for a private model, set HF_TOKEN"
                        : "check the model name; \(Self.noToken)")
            }
            return HubFault(
                kind: .denied, message: "`\(hub.host)` rejected the token",
                hint: "create a new token on the hub and set HF_TOKEN")
        case (403, _):
            return HubFault(
                kind: .denied, message: "`\(hub.host)` denied access to model `\(model)`",
                hint: hub.takesToken
                    ? "see \(page); the token may lack read permission"
                    : "see \(page); \(Self.noToken)")
        case (404, "RevisionNotFound"):
            return HubFault(
                kind: .absent, message: "model `\(model)` has no revision `\(revision)`",
                hint: "specify a branch, tag or commit of \(page)")
        case (404, _) where file != nil, (_, "EntryNotFound"):
            return HubFault(
                kind: .absent, message: "model `\(model)` no longer has the file `\(file ?? "")`", hint: "see \(page)")
        case (404, _):
            return HubFault(
                kind: .absent, message: "`\(hub.host)` has no model `\(model)`",
                hint: "run `hivemind model search` to find models")
        case (429, _):
            let wish = retryAfterSeconds.map { "; retry after \($0) s" } ?? ""
            return HubFault(
                kind: .busy, message: "`\(hub.host)` is rate limiting: too many requests\(wish)",
                hint: hasToken || !hub.takesToken
                    ? "try again later" : "try again later, or set HF_TOKEN for a higher rate limit",
                isTransient: true, retryAfterSeconds: retryAfterSeconds)
        case (416, _):
            return HubFault(
                kind: .range, message: "`\(hub.host)` rejected the range request for `\(file ?? "")`",
                hint: "try again later",
                isTransient: true)
        case (408, _), (500..., _):
            return HubFault(
                kind: .unreachable, message: "`\(hub.host)` is unavailable: it responded with status \(status)",
                hint: "try again later", isTransient: true, retryAfterSeconds: retryAfterSeconds)
        default:
            return HubFault(
                kind: .wrong, message: "`\(hub.host)` responded with status \(status)",
                hint: "check that the hub implements the Hugging Face API")
        }
    }
}

extension HubQuestion {
    /// - Parameter token: of whoever asks. A hub elsewhere without https is not shown it.
    init(_ hub: HubAddress, _ model: String, revision: String, file: String? = nil, token: Secret?) {
        self.init(
            hub: hub, model: model, revision: revision, file: file, hasToken: token != nil && hub.takesToken)
    }
}
