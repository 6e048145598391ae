// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model

/// What labels of a service tell Traefik, as far as it is simple: domains, paths and a port.
enum TraefikLabels {
    struct Rule: Hashable, Sendable {
        /// `traefik.http.routers.web.rule`
        var label: String
        /// `shop.example.com/api`; empty where the rule asks for more than domains and the beginning of a path.
        var addresses: [String]
        var port: UInt16?
        var middlewares: TraefikMiddlewares = TraefikMiddlewares()

        func covers(_ address: WebAddress) -> Bool { addresses.contains(where: address.stands(for:)) }
    }

    private static let routers = "traefik.http.routers."
    private static let services = "traefik.http.services."
    private static let rule = ".rule"
    private static let port = ".loadbalancer.server.port"

    /// The labels that define middlewares. A router may use those of any service.
    static func middlewares(of project: Project) -> [String: String] {
        let all = project.services.flatMap { $0.labels.merging($0.deploy?.labels ?? [:]) { own, _ in own } }
        return Dictionary(all.filter { $0.key.hasPrefix("traefik.http.middlewares.") }.map { ($0.key, $0.value) }) {
            $1
        }
    }

    /// Sorted by label.
    static func rules(_ labels: [String: String], middlewares: [String: String] = [:]) -> [Rule] {
        guard labels["traefik.enable"]?.lowercased() != "false" else { return [] }
        let ports = labels.filter { $0.key.hasPrefix(services) && $0.key.hasSuffix(port) }
        return labels.keys.filter { $0.hasPrefix(routers) && $0.hasSuffix(rule) }.sorted().map { label in
            let router = label.dropLast(rule.count)
            let named = labels["\(router).service"].flatMap { ports[services + $0 + port] }
            let text = named ?? (ports.count == 1 ? ports.first?.value : nil)
            var used: TraefikMiddlewares = TraefikMiddlewares()
            used.add(labels["\(router).middlewares"] ?? "", from: middlewares)
            return Rule(
                label: label, addresses: addresses(labels[label] ?? "") ?? [], port: text.flatMap { UInt16($0) },
                middlewares: used)
        }
    }

    /// ``Host(`a.example`) && PathPrefix(`/api`) || Host(`b.example`)``; nil for what says anything else.
    private static func addresses(_ rule: String) -> [String]? {
        var all: [String] = []
        for alternative in split(rule, "|") {
            var hosts: [String] = []
            var path = ""
            for condition in split(alternative, "&") {
                guard let open = condition.firstIndex(of: "("), condition.hasSuffix(")") else { return nil }
                let words = condition[condition.index(after: open)...].dropLast().split(separator: ",").map(unquoted)
                guard !words.isEmpty, words.allSatisfy({ !$0.isEmpty && !$0.contains { "()`\"{}".contains($0) } })
                else {
                    return nil
                }
                switch condition[..<open] {
                case "Host" where hosts.isEmpty: hosts = words
                case "PathPrefix" where path.isEmpty && words.count == 1: path = words[0]
                default: return nil
                }
            }
            guard !hosts.isEmpty, path.isEmpty || path.hasPrefix("/") else { return nil }
            all += hosts.map { $0 + (path == "/" ? "" : path) }
        }
        return all
    }

    /// At `||` or `&&`.
    private static func split(_ text: String, _ sign: Character) -> [String] {
        text.split(separator: "\(sign)\(sign)").map { trimmed($0) }
    }

    private static func trimmed(_ text: Substring) -> String {
        var text = text.drop { $0 == " " }
        while text.last == " " { text.removeLast() }
        return String(text)
    }

    private static func unquoted(_ text: Substring) -> String {
        let word = trimmed(text)
        guard word.count > 1, let quote = word.first, "`\"'".contains(quote), word.last == quote else { return "" }
        return String(word.dropFirst().dropLast())
    }
}

extension WebAddress {
    /// Whether this is the address of a router. The host `shop` stands for `shop.example.com`.
    func stands(for text: String) -> Bool {
        guard let other: WebAddress = try? WebAddress(text), other.storedPath == storedPath else { return false }
        return other.domain == domain || isShort && other.domain.hasPrefix("\(domain).")
    }
}
