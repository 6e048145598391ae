// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Store

extension FindingFeature {
    /// Reports servers that already share the files of a database, and autoscaling rules that would make them.
    package static let sharedWrites = FindingFeature(
        "shared database files",
        report: { scope, backend in
            let services: [WritingService] = try await backend.state.read { try writingServices(in: scope, $0) }
            let peak: [FileWriter] = services.flatMap(\.peakWriters)
            let suspects: [FileWriter] = WriterConflict.suspects(of: peak.filter { scope.covers($0.app) }, among: peak)
            // All features together have little more time than this.
            let found: [DatabaseFiles] = await DatabaseFinder(backend).databases(in: suspects, within: .seconds(1))
            let present: [WriterConflict] = WriterConflict.all(among: services.flatMap(\.writers), found: found)
            let later: [WriterConflict] = WriterConflict.all(among: peak, found: found).filter { conflict in
                !present.contains { $0.files == conflict.files }
            }
            return FindingFeature.Report(
                present.compactMap { $0.finding(in: scope, isPresent: true) }
                    + later.compactMap { $0.finding(in: scope, isPresent: false) })
        })

    private static func writingServices(in scope: FindingScope, _ view: StateView) throws -> [WritingService] {
        let apps: [ObjectKey] =
            try scope.apps ?? Set(view.services(namespace: scope.namespace).map(\.app)).sorted()
        let visible: Set<ObjectKey> = Set(apps).filter { $0.namespace == scope.visibleNamespace ?? $0.namespace }
        let own: [WritingService] = try visible.sorted().flatMap { app in
            try view.running(try view.writingServices(of: app), of: app)
        }
        return try own + view.services(beside: own.flatMap(\.writers), except: visible)
    }
}

extension WriterConflict {
    /// Nil if the question is about none of its servers.
    fileprivate func finding(in scope: FindingScope, isPresent: Bool) -> Finding? {
        guard let server = servers.first(where: { scope.covers($0.app) }) else { return nil }
        let namespace: String = server.app.namespace
        let service: Finding.Object = .app(server.app, service: server.service)
        guard isPresent else {
            // Finding `database_writers_possible`, `database_writers`: servers share a database's files.
            return Finding(
                "database_writers_possible", service,
                "autoscaling or the update order asks for a second server on \(object)", severity: .warning,
                fix: "turn off autoscaling, which cannot add that replica, and use the update order stop-first")
        }
        var affected: [Finding.Object] = servers.filter { $0 != server && $0.app.namespace == namespace }
            .map { .app($0.app, service: $0.service) }
        if case .volume(let key) = files.directory.storage { affected.append(Finding.Object("volume", key)) }
        return Finding(
            "database_writers", service,
            "\(subject(in: namespace)) write to \(object) at the same time, which corrupts the database",
            fix: "\(remedy); then restart the server, and check its data or restore a backup", affects: affected)
    }
}
