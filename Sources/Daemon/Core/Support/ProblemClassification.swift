// SPDX-License-Identifier: Apache-2.0
package import Model

extension Problem {
    /// What an effect room threw.
    /// - Parameter absent: of what is looked for and is not there; `notFound` also for a path in a container.
    package init(classifying error: any Error, absent: Code = .imageNotFound) {
        let reason = reason(for: error)
        let isAbsent =
            [.imageNotFound, .nodeDown].contains(reason.code)
            || reason.code == .mountSourceMissing && absent == .notFound
        self = isAbsent ? Problem(absent, reason.message, advice: reason.advice) : Problem(reason)
        let known = error as? any ReasonError
        registry = known?.registryWithoutLogin
        cause = known?.problemCause
        if reason.cause == .registryLogin, let name = reason.subject.map({ ScopedName($0) }) {
            cause = .registryLogin
            subject = Subject(kind: "registry", name: name.name, namespace: name.owner)
        }
        // What nobody knows will not answer later either.
        if known?.isHostUnknown == true { status = 422 }
    }

    package init(_ reason: Reason) {
        let code: Code =
            switch reason.code {
            case .imageNotFound: .imageNotFound
            case .imageInvalid, .platformUnavailable, .digestMismatch: .imageInvalid
            case .registryUnreachable: .registryUnreachable
            case .registryDenied: .registryDenied
            case .portInUse: .portConflict
            case .runtimeUnavailable: .runtimeUnavailable
            case .deadlineExceeded: .timeout
            case .noSpace: .noSpace
            // What the container is like, not this node.
            case .startFailed: .conflict
            case .commandNotFound, .commandNotExecutable, .userNotFound, .mountSourceMissing: .invalidSpec
            default: .internal
            }
        self.init(code, reason.message, advice: reason.advice)
    }
}

extension Error {
    /// Whether this is a `Problem` with one of the codes.
    package func hasCode(_ codes: Problem.Code...) -> Bool { codes.contains { $0 == (self as? Problem)?.code } }
}
