// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Which of several routes for one domain and path takes a request: first those that look at its headers, then the one for the rest. Pure.
///
/// Requests for all other places do not come past these lines.
struct ProxyChoices: Sendable {
    /// Every domain and path once, as `ProxyPath` spells it.
    let places: [WebAddress]
    /// Routes that take all requests for their place, by place.
    private let open: [WebAddress: WebAddress]
    /// Those that look at headers, by place, in the order in which they are tried.
    private let special: [WebAddress: [WebAddress]]

    init(_ routes: [WebAddress]) {
        var plain: [WebAddress] = []
        var open: [WebAddress: WebAddress] = [:]
        for route in routes where route.match == nil {
            let place: WebAddress = ProxyPath.place(of: route)
            if let rival = open[place] {
                // Of two spellings of one path the shorter counts.
                if route.path.utf8.count < rival.path.utf8.count { open[place] = route }
            } else {
                open[place] = route
                plain.append(place)
            }
        }
        let special = Dictionary(grouping: routes.filter { $0.match != nil }) { ProxyPath.place(of: $0) }
        self.open = open
        self.special = special.mapValues { routes in
            routes.sorted { one, other in
                guard let match = one.match, let others = other.match else { return false }
                return match.isTried(before: others)
            }
        }
        places = plain + special.keys.filter { open[$0] == nil }.sorted()
    }

    /// What the maps say of a place: the section of its only route, or a name that no section has.
    func section(of place: WebAddress) -> String {
        special[place] == nil ? ProxyConfiguration.backend(open[place] ?? place) : Self.name(of: place)
    }

    private static func name(of place: WebAddress) -> String {
        "choice_\(String(StableHash.of(place.description.utf8), radix: 16))"
    }

    var lines: [String] {
        var lines: [String] = []
        let decided = special.sorted { $0.key < $1.key }
        for route in decided.flatMap(\.value) {
            for (index, field) in (route.match?.fields ?? []).enumerated() {
                lines.append(
                    "    acl \(Self.condition(index, of: route)) req.fhdr(\(field.name)) \(Self.test(field.value))")
            }
        }
        for (place, _) in decided {
            let name = Self.name(of: place)
            lines.append("    acl \(name) var(txn.backend) -m str \(name)")
            for route in candidates(for: place) {
                let conditions = (route.match?.fields ?? []).indices.map { Self.condition($0, of: route) }
                lines.append(
                    "    use_backend \(ProxyConfiguration.backend(route)) if "
                        + ([name] + conditions).joined(separator: " "))
            }
        }
        return lines
    }

    private static func condition(_ index: Int, of route: WebAddress) -> String {
        "\(ProxyConfiguration.backend(route))_\(index)"
    }

    /// Whether a line of the configuration says which requests a route gets.
    static func isAbout(_ route: WebAddress, _ line: some StringProtocol) -> Bool {
        route.match != nil && line.hasPrefix("    acl \(ProxyConfiguration.backend(route))_")
    }

    /// Behind `--` nothing is taken for an option, and in quotes nothing ends the line.
    private static func test(_ value: HeaderMatch.Value) -> String {
        func compared(_ way: String, _ text: String) -> String {
            "-m \(way) -- \(ProxyConfiguration.quoted(text, isFormat: false))"
        }
        return switch value {
        case .any: "-m found"
        case .exactly(let text): compared("str", text)
        case .beginning(let text): compared("beg", text)
        case .ending(let text): compared("end", text)
        case .containing(let text): compared("sub", text)
        }
    }

    /// Those that may take a request for a place, up to the first that takes all of them. Where a path has none for the rest of its
    /// requests, they go where they would without it: to the next path above, or the wildcard.
    private func candidates(for place: WebAddress) -> [WebAddress] {
        var found: [WebAddress] = []
        for domain in place.isWildcard ? [place.domain] : [place.domain, place.wildcard] {
            var path = place.path
            while true {
                let here = WebAddress(domain: domain, path: path)
                found += special[here] ?? []
                if let route = open[here] { return found + [route] }
                guard path != "/" else { break }
                let above = path[..<(path.lastIndex(of: "/") ?? path.startIndex)]
                path = above.isEmpty ? "/" : String(above)
            }
        }
        return found
    }
}
