// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import HTTPAPI
internal import HTTPTypes
internal import Model

/// Certificates of the nodes and the authority of the cluster.
package enum SecurityRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            Route(SecurityAPI.certificates, reads: .local) { _ in
                let view = try await backend.certificates()
                return try .json(view, index: view.index)
            },
            Route(SecurityAPI.renewCertificates) { request in
                let wanted =
                    request.body.readableBytes > 0
                    ? try request.json(for: SecurityAPI.renewCertificates) : CertificateRenewRequest()
                let view = try await backend.renewCertificates(wanted)
                return try .json(view, .accepted, index: view.index)
            },
            Route(SecurityAPI.rotateAuthority) { _ in
                let view = try await backend.rotateAuthority()
                return try .json(view, .accepted, index: view.index)
            },
        ]
    }
}
