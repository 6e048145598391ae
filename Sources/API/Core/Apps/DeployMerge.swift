// SPDX-License-Identifier: Apache-2.0
public import BaseText
internal import FoundationEssentials
public import Model

/// A change to some fields of a deployed service.
public struct ServicePatch: Hashable, Codable, Sendable {
    /// Nil for the app's only service, or the one named like it.
    public var service: String?
    /// A JSON merge patch (RFC 7386) for the service's spec. If it sets `image`, the tag is looked up again.
    public var fields: JSONValue

    public init(service: String?, fields: JSONValue) {
        self.service = service
        self.fields = fields
    }

    /// Only the fields that differ, so that the values which are hidden in both specs stay as they are.
    public init(from old: ServiceSpec, to new: ServiceSpec) throws {
        self.init(service: old.name, fields: try Self.tree(old).patch(to: try Self.tree(new)))
    }

    private static func tree(_ spec: ServiceSpec) throws -> JSONValue {
        try JSON.decodeExact(JSONValue.self, from: try JSON.encode(spec))
    }

    fileprivate func applied(to spec: ServiceSpec) throws -> ServiceSpec {
        func invalid(_ fault: String) -> Problem {
            Problem(
                .invalidSpec, "invalid patch for service `\(spec.name)`: \(fault)", hint: "see `hivemind app schema`")
        }
        guard case .object = fields else { throw invalid("`fields` is not an object") }
        var base: ServiceSpec = spec
        if fields["image"] != nil { (base.imageDigest, base.imageOwner) = (nil, nil) }
        let wanted: JSONValue = try Self.tree(base).patched(by: fields)
        var patched: ServiceSpec
        do { patched = try JSON.decode(ServiceSpec.self, from: try JSON.encodeExact(wanted)) } catch {
            let path: [any CodingKey] =
                switch error as? DecodingError {
                case .keyNotFound(let key, let context)?: context.codingPath + [key]
                case .typeMismatch(_, let context)?, .valueNotFound(_, let context)?, .dataCorrupted(let context)?:
                    context.codingPath
                default: []
                }
            throw invalid("\(Validation.shown(path.map(\.stringValue).joined(separator: "."))) is missing or invalid")
        }
        if let unknown = wanted.firstKey(missingIn: try Self.tree(patched)) {
            throw invalid("unknown field \(Validation.shown(unknown))")
        }
        guard patched.name == spec.name else { throw invalid("a patch cannot rename a service") }
        if patched.isGlobal, fields["replicas"] == nil { patched.replicas = 1 }
        return patched
    }
}

extension PutAppRequest {
    /// In `keep`: all deployed services.
    public static let allServices: String = "*"

    /// Whether the result depends on the deployed services.
    public var isPartial: Bool { !(keep ?? []).isEmpty || !(patches ?? []).isEmpty }

    /// All services that the app is to have.
    /// - Parameter present: the deployed services, with their current number of replicas.
    public func services(of app: String, over present: [ServiceSpec]) throws -> [ServiceSpec] {
        var patched: [ServiceSpec] = []
        for patch in patches ?? [] {
            let name: String = patch.service ?? (present.count == 1 ? present[0].name : app)
            guard let old = present.first(where: { $0.name == name }) else {
                let hint: String = "specify one of its services: \(present.map(\.name).joined(separator: ", "))"
                if present.isEmpty { throw Problem(.notFound, "no app `\(app)`", hint: "deploy the app first") }
                if patch.service == nil {
                    throw Problem(.badRequest, "app `\(app)` has more than one service", hint: hint)
                }
                throw Problem(.notFound, "app `\(app)` has no service \(Validation.shown(name))", hint: hint)
            }
            guard !patched.contains(where: { $0.name == name }) else {
                throw Problem(.invalidSpec, "two patches change service `\(name)`", hint: "combine them into one")
            }
            patched.append(try patch.applied(to: old))
        }
        let named: Set<String> = Set((services + patched).map(\.name)), kept: Set<String> = Set(keep ?? [])
        let keepsAll: Bool = kept.contains(Self.allServices)
        var all: [ServiceSpec] = services + patched
        all += present.filter { !named.contains($0.name) && (keepsAll || !patched.isEmpty || kept.contains($0.name)) }
        guard keepsAll else { return all }
        // A part of a project may be deployed without its dependencies.
        let names: Set<String> = Set(all.map(\.name))
        for index in services.indices {
            let needed: [ServiceDependency] = all[index].dependsOn?.filter { names.contains($0.service) } ?? []
            all[index].dependsOn = needed.isEmpty ? nil : needed
        }
        return all
    }
}
