// SPDX-License-Identifier: Apache-2.0
import APIClient
import Model
import Testing

@testable import Deploys

/// An import continues after a port conflict only if one of its own apps has the port.
@Suite struct PortOwnerTests {
    @Test func `the owner field decides, whatever the message is`() {
        var error = CLIError(.conflict, "port 80/tcp is not available to app `db`")
        error.owner = Problem.Subject(kind: "app", name: "web", namespace: "default")
        #expect(KubeUploads.isOwner("web", in: error) && !KubeUploads.isOwner("db", in: error))
        error.owner = Problem.Subject.namespace("web")
        #expect(!KubeUploads.isOwner("web", in: error))
    }
}
