// SPDX-License-Identifier: Apache-2.0
internal import BaseText
package import Model
package import Orchestrator
package import Store

/// A service that the settings of another service refer to.
package struct Callee: Hashable, Sendable {
    /// The calling service.
    package var service: String
    package var host: String
    package var port: UInt16?
    /// The environment variable that names it.
    package var variable: String?
    /// Where the settings name it, such as `DATABASE_URL`, `depends_on` or `secret db.url`.
    package var setting: String
    package var app: ObjectKey
    package var calleeService: String
}

/// Finds the services that an app needs, from `depends_on`, from addresses in its settings and from database secrets.
package enum Callees {
    private static let addressWords: [String] = ["HOST", "ADDR", "SERVER", "URL", "URI", "ENDPOINT", "DSN", "BROKER"]
    /// Such variables list the names of the app itself, or names to which it does not connect.
    private static let otherWords: [String] = ["ALLOWED", "NO_PROXY", "TRUSTED", "ORIGIN", "CORS", "SERVER_NAME"]
    private static let hostsMax: Int = 32
    private static let textMax: Int = 4_096
    /// The bytes of environment variables that are searched in one app.
    private static let searchedBytesMax: Int = 128 << 10

    package static func of(_ app: AppPicture, _ state: StateView) throws -> [Callee] {
        var found: [Callee] = []
        // Thousands of settings can name the same app.
        var known: [ObjectKey: [ServiceRow]] = [:]
        func services(of key: ObjectKey) throws -> [ServiceRow] {
            if let rows: [ServiceRow] = known[key] { return rows }
            let rows: [ServiceRow] = try state.services(of: key)
            known[key] = rows
            return rows
        }
        let limit: Int = sizeLimit(in: app)
        for service in app.services where !service.removed {
            func add(_ target: ServiceRow?, _ host: String, _ port: UInt16?, _ setting: String, variable: String?) {
                guard let target, target.app != service.app || target.name != service.name else { return }
                found.append(
                    Callee(
                        service: service.name, host: host, port: port, variable: variable, setting: setting,
                        app: target.app, calleeService: target.name))
            }
            for (variable, host, port) in addresses(in: service.spec, below: limit).prefix(hostsMax) {
                let target: ServiceRow? = try resolve(host, from: app.app.key, services)
                add(target, host, port, variable ?? "its command", variable: variable)
            }
            for secret in service.spec.secrets ?? [] {
                let target: ServiceRow? = try database(ofSecret: secret.name, in: app.app.key.namespace, services)
                add(target, target?.name ?? "", nil, "secret `\(secret.name)`", variable: secret.variable)
            }
            for need in service.spec.dependsOn ?? [] where need.condition != .completed && need.required != false {
                add(app.services.first { $0.name == need.service }, need.service, nil, "depends_on", variable: nil)
            }
        }
        return found
    }

    private static func size(_ name: String, _ value: String) -> Int {
        name.utf8.count + min(value.utf8.count, textMax)
    }

    /// Variables of this size or more do not fit into `searchedBytesMax`. Addresses are short, so the longest are skipped.
    private static func sizeLimit(in app: AppPicture) -> Int {
        var sizes: [Int] = []
        for service in app.services where !service.removed {
            for (name, value) in service.spec.environment { sizes.append(size(name, value)) }
        }
        var total: Int = 0
        for bytes in sizes.sorted() {
            total += bytes
            if total > searchedBytesMax { return bytes }
        }
        return Int.max
    }

    private static func addresses(in spec: ServiceSpec, below limit: Int) -> [(
        variable: String?, host: String, port: UInt16?
    )] {
        let command: [String] = (spec.entrypoint ?? []) + (spec.command ?? [])
        let variables = spec.environment.sorted { $0.key < $1.key }.filter { entry in
            size(entry.key, entry.value) < limit && !otherWords.contains(where: entry.key.uppercased().containsBytes)
        }
        return variables.flatMap { name, value in
            hosts(in: value, isAddress: addressWords.contains(where: name.uppercased().containsBytes)).map {
                (name, $0, $1)
            }
        } + hosts(in: command.joined(separator: " "), isAddress: false).map { (nil, $0, $1) }
    }

    /// A bare word counts only in an address, because `MODE=worker` does not call the service `worker`.
    static func hosts(in text: String, isAddress: Bool) -> [(host: String, port: UInt16?)] {
        text.prefix(textMax).lowercased().split { " \n,;'\"()".contains($0) }.compactMap { word in
            var rest: Substring = word
            var isHost: Bool = isAddress && !word.contains("=")
            if let mark = rest.firstRange(of: "://") ?? rest.firstRange(of: "host=") ?? rest.firstRange(of: "server=") {
                (rest, isHost) = (rest[mark.upperBound...], true)
            }
            rest = rest.prefix { $0 != "/" && $0 != "?" }.split { $0 == "@" || $0 == "=" }.last ?? ""
            let parts: [Substring] = rest.split(separator: ":")
            let port: UInt16? = parts.count == 2 ? UInt16(parts[1]) : nil
            guard let host = parts.first, isHost || port != nil else { return nil }
            return (String(host), port)
        }
    }

    /// Follows the name server: the app's own services, then the apps of its namespace, then other namespaces.
    package static func resolve(_ host: String, from key: ObjectKey, _ services: (ObjectKey) throws -> [ServiceRow])
        throws -> ServiceRow?
    {
        func service(_ name: String?, of owner: String, in namespace: String) throws -> ServiceRow? {
            let rows: [ServiceRow] = try services(ObjectKey(namespace: namespace, name: owner)).filter { !$0.removed }
            guard let name else { return rows.first { $0.name == owner } ?? (rows.count == 1 ? rows[0] : nil) }
            return rows.first { $0.name == name || $0.spec.aliases?.contains(name) == true }
        }
        let zone: String = ".\(NameTable.zone)"
        let labels: [String] = host.dropLast(host.hasSuffix(zone) ? zone.count : 0).split(separator: ".").map {
            String($0)
        }
        switch labels.count {
        case 1:
            return try service(labels[0], of: key.name, in: key.namespace)
                ?? service(nil, of: labels[0], in: key.namespace)
        case 2:
            return try service(labels[0], of: labels[1], in: key.namespace)
                ?? service(nil, of: labels[0], in: labels[1])
        case 3: return try service(labels[0], of: labels[1], in: labels[2])
        default: return nil
        }
    }

    /// A database keeps its URL in the secrets `NAME.url` and `NAME.app-url`. NAME is its app, or `APP-SERVICE`.
    private static func database(
        ofSecret secret: String, in namespace: String, _ services: (ObjectKey) throws -> [ServiceRow]
    ) throws -> ServiceRow? {
        guard let suffix = [".url", ".app-url"].first(where: { secret.hasSuffix($0) }) else { return nil }
        let name: Substring = secret.dropLast(suffix.count)
        for end in name.indices.filter({ name[$0] == "-" }) + [name.endIndex] {
            let service: Substring = end == name.endIndex ? name : name[end...].dropFirst()
            let rows: [ServiceRow] = try services(ObjectKey(namespace: namespace, name: String(name[..<end])))
            if let row = rows.first(where: { $0.name == service && $0.spec.operatorName != nil }) { return row }
        }
        return nil
    }
}

extension AppPicture {
    /// Whether a service cannot take calls. One that sleeps wakes up for them, and one that has completed takes none.
    package func isDown(_ service: String) -> Bool {
        asleep[service] == nil
            && !tasks.contains {
                $0.service == service && $0.goal == .run
                    && ($0.hasEndedWell || $0.status.ready && silent[$0.node] == nil)
            }
    }
}
