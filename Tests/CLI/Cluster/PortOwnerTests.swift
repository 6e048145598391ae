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
        #expect(KubeUploads.isPortOwner("web", in: error) && !KubeUploads.isPortOwner("db", in: error))
        error.owner = Problem.Subject.namespace("web")
        #expect(!KubeUploads.isPortOwner("web", in: error))
    }

    @Test(arguments: ["web", "blue/web"])
    func `without the field, the released message names the owner`(owner: String) {
        let error = CLIError(.conflict, "port 80/tcp is published by app `\(owner)`")
        #expect(KubeUploads.isPortOwner("web", in: error) && !KubeUploads.isPortOwner("eb", in: error))
    }
}
