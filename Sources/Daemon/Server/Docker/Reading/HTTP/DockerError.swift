// SPDX-License-Identifier: Apache-2.0
package import Model

/// An error with the status code that Docker uses for it. Handlers may also throw a `Problem`.
package struct DockerError: Error, Hashable, Sendable {
    package var status: Int
    package var message: String

    package init(_ status: Int, _ message: String) {
        self.status = status
        self.message = message
    }

    package init(_ problem: Problem) {
        switch problem.code {
        case .imageNotFound: status = 404
        case .invalidSpec, .imageInvalid: status = 400
        case .registryDenied: status = 401
        case .registryUnreachable: status = 500
        default: status = problem.status
        }
        message = problem.detail + (problem.hint.map { " (hint: \($0))" } ?? "")
    }

    /// Clients search for Docker's wording, such as "No such image".
    package static func noSuch(_ kind: String, _ name: String) -> DockerError {
        DockerError(404, "No such \(kind): \(name.prefix(300))")
    }
}
