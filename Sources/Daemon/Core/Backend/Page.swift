// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
package import HTTPAPI
internal import Model

/// Links into the web page.
extension NodeBackend {
    /// A link that logs its reader in once, as whoever asks for it.
    package func pageLink(for caller: Caller) async throws -> PageLinkView {
        // A browser of this machine needs no certificate; whoever asks over TCP has a way to that address.
        guard caller.kind != .task else {
            throw Problem(.forbidden, "a container cannot log in to the web UI", hint: "run `hivemind ui` on a node")
        }
        guard caller.kind != .fleet else {
            throw Problem(.forbidden, "a fleet hub cannot log in to the web UI", hint: "run `hivemind ui` on a node")
        }
        let origin: String
        if caller.kind == .socket {
            origin = "http://127.0.0.1:\(try await pageListener.open())"
        } else if let address = try await state.read({ [identity] in try $0.node(identity.id)?.apiAddress }),
            !address.isEmpty
        {
            origin = "https://\(address)"
        } else if let address = membership.api {
            origin = "https://\(address)"
        } else {
            throw Problem(
                .conflict, "this node does not serve the web UI to remote clients",
                hint: "run `hivemind ui` on the node itself")
        }
        let (code, until) = page.invite(caller, now: Clock.now())
        return PageLinkView(url: "\(origin)/page/enter/\(code)", expiresAt: until)
    }
}
