// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Idioms
internal import Model
internal import Projects

/// Routes of an app as one Ingress. What that has no word for is named.
struct KubeRouteExport: Sendable {
    /// Nil where no route can be said.
    private(set) var ingress: JSONValue?
    /// Those that the Ingress leads to, by service; each wants a Service called `name(of:)`.
    private(set) var ports: [String: Set<UInt16>] = [:]
    private(set) var losses: [String] = []

    static func name(of service: String) -> String { "\(service)-routed" }

    init(app: String, _ services: [ServiceSpec], routes: [ProjectRoute]) {
        var paths: [String: [JSONValue]] = [:]
        var secured: Set<String> = []
        // The other routes of the domain would also serve a protected path.
        let closed: [String] = routes.filter { $0.spec.hasLogin || $0.spec.allow != nil }.map(\.address.domain)
        for route in routes.sorted(on: \.address.description) {
            let (address, spec) = (route.address, route.spec)
            guard !closed.contains(address.domain) else {
                losses.append("route \(address) is not exported: an Ingress has no login or address list")
                continue
            }
            guard address.match == nil, spec.redirect == nil else {
                losses.append("route \(address) is not exported: an Ingress cannot redirect or match headers")
                continue
            }
            let name = spec.service ?? (services.count == 1 ? services[0].name : app)
            let service = services.first { $0.name == name }
            let published = Set((service?.ports ?? []).filter { $0.protocol == .tcp }.map(\.containerPort))
            guard service != nil, let port = spec.port ?? (published.count == 1 ? published.first : nil) else {
                losses.append("route \(address) is not exported: it does not specify a service and port")
                continue
            }
            ports[name, default: []].insert(port)
            let number: JSONValue = ["number": .integer(Int64(port))]
            let backend: JSONValue = ["service": ["name": .text(Self.name(of: name)), "port": number]]
            paths[address.domain, default: []].append([
                "path": .text(address.path), "pathType": "Prefix", "backend": backend,
            ])
            if spec.https != .off { secured.insert(address.domain) }
            let unsaid = Self.unsaid(spec).joined(separator: ", ")
            if !unsaid.isEmpty { losses.append("route \(address): an Ingress has no equivalent for \(unsaid)") }
        }
        guard !paths.isEmpty else { return }
        let rules = paths.sorted(on: \.key).map { entry -> JSONValue in
            ["host": .text(entry.key), "http": ["paths": .array(entry.value)]]
        }
        var body: [String: JSONValue] = ["rules": .array(rules)]
        if !secured.isEmpty {
            let hosts = secured.sorted().map { JSONValue.text($0) }
            body["tls"] = .array([.object(["hosts": .array(hosts), "secretName": .text("\(app)-tls")])])
            losses.append(
                "Secret `\(app)-tls` is not exported, and its certificate is not renewed automatically; create it "
                    + "with: kubectl create secret tls \(app)-tls --cert=FILE --key=FILE")
        }
        ingress = .object([
            "apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": ["name": .text(app)],
            "spec": .object(body),
        ])
    }

    private static func unsaid(_ spec: WebRouteSpec) -> [String] {
        var words: [String] = []
        if spec.https == .only { words.append("HTTPS-only access") }
        if spec.shares != nil { words.append("weighted traffic splitting") }
        if spec.stripPath == true { words.append("path stripping") }
        if spec.maintenance == true { words.append("maintenance mode") }
        if spec.timeoutMilliseconds != nil { words.append("the timeout") }
        if spec.bodyBytesMax != nil { words.append("the request body limit") }
        if spec.requestsPerSecond != nil { words.append("the rate limit") }
        if spec.sticky == true { words.append("sticky sessions") }
        if spec.circuitBreaker != nil { words.append("the circuit breaker") }
        if spec.headers != nil || spec.responseHeaders != nil { words.append("custom headers") }
        if spec.compress == true { words.append("compression") }
        if spec.http2 == true { words.append("HTTP/2 to the app") }
        if spec.proxyProtocol == true { words.append("the PROXY protocol") }
        if spec.tracing != nil || spec.traceSampleRate != nil { words.append("tracing settings") }
        if spec.logQueries == true { words.append("query string logging") }
        return words
    }
}
