// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import ClusterAdmin
package import HTTPAPI
internal import HTTPTypes
internal import Model

/// Certificates of the nodes and the authority of the cluster.
package enum SecurityRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        let certificates = ClusterCertificates(backend)
        return [
            Route(SecurityAPI.certificates, reads: .local) { _ in
                let view = try await certificates.certificates()
                return try .json(view, index: view.index)
            },
            Route(SecurityAPI.renewCertificates) { request in
                let wanted = try request.optionalJSON(for: SecurityAPI.renewCertificates) ?? CertificateRenewRequest()
                let view = try await certificates.renewCertificates(wanted)
                return try .json(view, .accepted, index: view.index)
            },
            Route(SecurityAPI.rotateAuthority) { _ in
                let view = try await certificates.rotateAuthority()
                return try .json(view, .accepted, index: view.index)
            },
        ]
    }
}
