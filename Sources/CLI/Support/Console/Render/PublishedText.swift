// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Model

/// The published ports of an app: the address that each is bound to, and a URL if it probably serves HTTP.
package enum PublishedText {
    /// By the port of the container, which says more about the protocol than the port of the node.
    private static let usualSchemes: [UInt16: String] = [
        80: "http", 3000: "http", 8000: "http", 8080: "http", 443: "https", 8443: "https",
    ]

    /// `0.0.0.0:5432 -> 5432/tcp`, `http://127.0.0.1:8080 -> 80/tcp`
    /// - Parameter isRemote: the reader is not on a node, so a node's loopback address is of no use to them.
    package static func lines(of app: AppView, isRemote: Bool = false) -> [String] {
        app.ports.compactMap { port -> String? in
            guard let number = port.hostPort else { return nil }
            let bound = "\(port.hostAddress?.host ?? "0.0.0.0"):\(number)"
            let target = "\(port.containerPort)/\(port.protocol.rawValue)"
            if port.mode == .host { return "\(bound) -> \(target) (only on the nodes that run its tasks)" }
            if isRemote, port.protocol == .tcp, port.hostAddress?.isLoopback == true {
                return "\(bound) -> \(target) (only on the nodes; from here: \(forward(port, from: number, of: app)))"
            }
            guard let scheme = scheme(of: port, in: app) else { return "\(bound) -> \(target)" }
            if port.hostAddress != nil { return "\(scheme)://\(bound) -> \(target)" }
            let outside = app.publicAddress.map { "\(scheme)://\($0):\(number), or " } ?? ""
            return "\(bound) -> \(target) (\(outside)\(scheme)://127.0.0.1:\(number) on any node)"
        }
    }

    private static func forward(_ port: PortView, from number: UInt16, of app: AppView) -> String {
        let target = app.services.count > 1 ? "\(app.name)/\(port.service)" : app.name
        // Only root may listen on a low port. Without a number, the command picks a free one.
        let local = number < 1024 ? "" : "\(number)"
        let namespace = ObjectKey.flag(namespace: app.namespace)
        return "hivemind port-forward \(target) \(local):\(port.containerPort)\(namespace)"
    }

    private static func scheme(of port: PortView, in app: AppView) -> String? {
        guard port.protocol == .tcp else { return nil }
        let service = app.services.first { $0.name == port.service }
        if let probe = service?.spec.health?.probe, case .http(_, let checked, let https, _) = probe {
            // A check without a port uses the first published one.
            let first = app.ports.first { $0.service == port.service && $0.protocol == .tcp }
            if (checked ?? first?.containerPort) == port.containerPort { return https ? "https" : "http" }
        }
        return usualSchemes[port.containerPort]
    }
}
