// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import HopsCluster
internal import HopsModel
internal import Model

/// The services and images of a Hivemind namespace, in the terms of Consul and of a registry.
public struct HivemindCatalog: ServiceCatalog, ImageCatalog {
    private let platform: Platform

    public init(_ platform: Platform) { self.platform = platform }

    public func services() throws -> [CatalogService] {
        try platform.services().map { service in
            let tags = service.spec.labels.map { "\($0)=\(Secrets.masked($1, named: $0))" }
            return CatalogService(name: service.catalogName, tags: tags.sorted())
        }
    }

    /// - Parameter name: the name in the catalog, or that of an app or a service.
    public func instances(of name: String) throws -> [ServiceInstance] {
        let all = try platform.services()
        let exact = all.filter { $0.catalogName == name }
        let services = exact.isEmpty ? all.filter { $0.app == name || $0.name == name } : exact
        guard !services.isEmpty else {
            throw HopsError(
                .notFound, "no service `\(name)` in namespace `\(try platform.namespace())`",
                hint: HopsError.hint(for: name, among: all.map(\.catalogName)))
        }
        let tasks = try platform.call(TaskAPI.list).items
        return services.flatMap { service in
            tasks.filter { ($0.namespace, $0.app, $0.service) == (service.namespace, service.app, service.name) }
                .map { task in
                    ServiceInstance(
                        id: "\(task.id)", node: task.node, host: task.address.map { "\($0)" },
                        port: service.containerPorts.first, checks: [Self.check(of: task)])
                }
        }
    }

    public func images() throws -> [String] { Set(try references().map(\.repository)).sorted() }

    /// - Parameter image: the full name, or its end, such as `redis` for `docker.io/library/redis`.
    public func tags(of image: String) throws -> [String] {
        let (all, names) = try (references(), images())
        let matches = names.contains(image) ? [image] : names.filter { $0.hasByteSuffix("/" + image) }
        guard matches.count == 1 else {
            throw HopsError(
                matches.isEmpty ? .notFound : .invalid,
                matches.isEmpty ? "Hivemind has no image `\(image)`" : "several images are called `\(image)`",
                hint: HopsError.hint(for: image, among: matches.isEmpty ? names : matches))
        }
        return Set(all.filter { $0.repository == matches[0] }.compactMap(\.tag)).sorted()
    }

    private static func check(of task: TaskView) -> ServiceInstance.Check {
        let isStarting = task.health == .starting && task.restarts == 0
        let health = task.health.flatMap { $0 == TaskHealth.none ? nil : $0.rawValue }
        return ServiceInstance.Check(
            name: "ready", status: task.ready ? "passing" : isStarting ? "warning" : "critical",
            output: Secrets.masked(
                [task.state, health, task.reason?.message].compactMap(\.self).joined(separator: ", ")))
    }

    /// A task's identity can list only images that its namespace owns, so those of its services are added.
    private func references() throws -> [(repository: String, tag: String?)] {
        let namespace = try platform.namespace()
        let stored = try platform.call(ImageAPI.list, query: [("all", "true")]).items
            .filter { $0.namespace ?? namespace == namespace }.map { Self.split($0.name) }
        let used = try platform.services().map { Self.split($0.image) }.map { image in
            let known = stored.first { $0.repository.hasByteSuffix("/" + image.repository) && $0.tag == image.tag }
            return known ?? image
        }
        return stored + used
    }

    /// Parses `REPOSITORY[:TAG][@DIGEST]`. The repository may start with `HOST:PORT/`.
    private static func split(_ reference: String) -> (repository: String, tag: String?) {
        let name = reference.prefix { $0 != "@" }
        guard let colon = name.lastIndex(of: ":"), !name[colon...].contains("/") else {
            return (String(name), name.count == reference.count ? "latest" : nil)
        }
        return (String(name[..<colon]), String(name[colon...].dropFirst()))
    }
}

extension ServiceView {
    /// The name that DNS resolves within the namespace.
    fileprivate var catalogName: String { name == app ? app : "\(name).\(app)" }
}
