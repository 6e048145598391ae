// SPDX-License-Identifier: Apache-2.0
package import Model

extension Authorization {
    /// An app on a port of the web proxy would receive the requests for the domains of all namespaces, also for later ones.
    package static func judge(_ caller: Caller, portsOf services: [ServiceSpec], web: WebPorts) throws(Problem) {
        guard let own = caller.namespace else { return }
        for port in services.flatMap(\.ports) where port.protocol == .tcp {
            guard let number = port.hostPort, number == web.http || number == web.https else { continue }
            throw Problem(
                .forbidden,
                "\(caller) is limited to namespace `\(own)` and may not publish port \(number), which is reserved "
                    + "for routes",
                hint: "serve the app on a domain with --domain NAME or `hivemind route create`, or publish another port"
            )
        }
    }
}
