// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

// A new version of a database converts its files, and the old version then fails on them or damages them.
extension Applier {
    /// The version of a database that stays when its app goes back to `target` because of another service.
    /// - Parameters:
    ///   - old: the service in `target`.
    ///   - failed: the service that made the release fail; nil if none did.
    /// - Returns: nil if the service is rolled back like any other.
    func newerDatabase(
        than old: ServiceSpec, in target: ReleaseRow, of app: ObjectKey, failed: String? = nil
    ) throws -> ReleaseService? {
        guard try StateMachine.level(db) >= .level9, failed != old.name, old.operatorName == nil,
            var kept = try lastWriter(old.name, of: app), !kept.spec.hasImage(of: old),
            !kept.spec.dataSources.isDisjoint(with: old.dataSources),
            old.isDatabase || kept.spec.isDatabase || old.isBackingStore(of: target.inForce, in: app)
        else { return nil }
        // If nothing else has changed since, the user asks for this very downgrade.
        func others(_ services: [ServiceSpec]) -> [ServiceSpec] {
            services.filter { $0.name != old.name }.map(\.taskFields)
        }
        let later: [ReleaseRow] = try StateView(db: db).releases(of: app).filter { $0.number > target.number }
        guard failed != nil || later.contains(where: { others($0.services) != others(target.inForce) }) else {
            return nil
        }
        // The other services go back, and must still reach it.
        kept.spec.networks = old.networks
        kept.spec.aliases = old.aliases
        kept.spec.dependsOn = old.dependsOn
        return kept
    }

    /// The version that last worked on a service's files. One that only crashed has rejected them.
    private func lastWriter(_ name: String, of app: ObjectKey) throws -> ReleaseService? {
        let worked: [Int] = try db.rows(
            """
            SELECT generation FROM tasks WHERE namespace = ? AND app = ? AND service = ?
                AND started_at IS NOT NULL AND state != 'failed' AND (ready OR restarts = 0)
            """, [app.namespace, app.name, name]
        ).map { $0.integer("generation") }
        let good: Int = try lastGoodRelease(app, before: .max) ?? 0
        // A later release may have superseded that version before it succeeded, or removed the service.
        for number in try StateView(db: db).releases(of: app).map(\.number) {
            guard let service = try releaseServices(app, number).first(where: { $0.name == name }) else { continue }
            if number <= good || worked.contains(service.generation) { return service }
        }
        return nil
    }
}

extension ServiceSpec {
    public var keptImageText: String {
        "service `\(name)` keeps image `\(image)`, because an older database may not read the files of a newer one"
    }

    public func hasImage(of other: ServiceSpec) -> Bool { imageDigest ?? image == other.imageDigest ?? other.image }

    fileprivate var dataSources: Set<MountSpec.Source> {
        Set(mounts.filter { $0.writesToNode || $0.export != nil && !$0.readOnly }.map(\.source))
    }

    /// Recognises a database under any name: other services of the app need it, it needs none of them, and it is neither
    /// a web site nor the app's own code.
    fileprivate func isBackingStore(of services: [ServiceSpec], in app: ObjectKey) -> Bool {
        let others: [ServiceSpec] = services.filter { $0.name != name }
        let isOwnCode: Bool =
            "\(imageBaseName)-".hasPrefix("\(app.name)-") || others.contains { $0.imageBaseName == imageBaseName }
        return !isOwnCode && (routes ?? []).isEmpty && others.contains { $0.needs(self) }
            && !others.contains(where: needs)
    }

    /// Through `depends_on`, or a variable or argument that has the other's host name.
    private func needs(_ other: ServiceSpec) -> Bool {
        if dependsOn?.contains(where: { $0.service == other.name }) == true { return true }
        let arguments: [String] = (command ?? []).filter { $0.contains(":") }
        return (arguments + environment.values).contains { value in
            let words: [Substring] = value.replacing("://", with: "@").split { "@,;= ".contains($0) }
            return words.contains { word in word.prefix { !":/".contains($0) } == other.name }
        }
    }
}
