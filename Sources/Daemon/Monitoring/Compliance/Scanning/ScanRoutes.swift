// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Admission
package import Backend
internal import DaemonSupport
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Replication
internal import Store

/// The routes for vulnerability scans, SBOMs and the scanner's settings.
package enum ScanRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        let scanner: Scanner = Scanner(backend: backend)
        let store: ScanStore = scanner.store
        return [
            .perform(ScanAPI.scan, isImageWork: true) { request in
                request.audit(action: "scan")
                let body: ScanRequest = try request.json(for: ScanAPI.scan)
                let subject: ScanSubject = try await subject(body.image, body.pull, request, store)
                let namespace: String = try request.namespace()
                try await scanner.scan(subject, for: namespace, queue: request.caller.share)
                return try await store.details(
                    digest: subject.digest, record: ScanRecord.name(digest: subject.digest, owner: subject.owner),
                    in: request.caller.namespace, now: Clock.now())
            },
            .list(ScanAPI.list) { request in
                let index: UInt64 = backend.appliedIndex
                let items: [ImageScan] = try await store.plan().scans(
                    in: try request.namespaceFilter(), now: Clock.now())
                return ItemList(items: items, index: index)
            },
            .get(ScanAPI.get) { request in
                try await store.details(
                    digest: request.names["digest"] ?? "", in: request.namespaceFilter(), now: Clock.now())
            },
            Route(ScanAPI.sbom, isImageWork: true) { request in
                let body: SBOMRequest = try request.json(for: ScanAPI.sbom)
                let subject: ScanSubject = try await subject(body.image, body.pull, request, store)
                let document: [UInt8] = try await scanner.sbom(
                    subject, body.format ?? .cyclonedx, queue: request.caller.share)
                return APIReply.text(String(utf8: document), type: "application/json")
            },
            .get(ScanAPI.scanner) { request in
                guard var settings: ScannerSettings = try await store.settings()?.value else {
                    throw ScanStore.notSetUp
                }
                // A value may be the address of a proxy, with its password.
                if request.caller.role != .admin || request.caller.namespace != nil { settings.environment = nil }
                return settings
            },
            Route(ScanAPI.setScanner) { request in
                request.audit(action: "set-scanner")
                let sent: ScannerSettings = try request.json(for: ScanAPI.setScanner)
                let settings: ScannerSettings = try sent.validated()
                try ScanSubjects.check(scannerImage: settings.image ?? "")
                let item: ChangeRecords.Item = try ScannerSettings.record.put(NoKey(), settings)
                return try .json(settings, index: try await backend.write(.records([item])).index)
            },
            .delete(ScanAPI.deleteScanner, dryRun: .unsupported) { request in
                request.audit(action: "delete-scanner")
                try await backend.readBarrier(.linearizable)
                guard try await store.settings() != nil else { throw ScanStore.notSetUp }
                return try await store.deleteAll()
            },
        ]
    }

    private static func subject(_ image: String, _ pull: PullPolicy?, _ request: APIRequest, _ store: ScanStore)
        async throws -> ScanSubject
    {
        request.audit(name: image)
        try Validation.image(image)
        try await store.backend.readBarrier(.linearizable)
        guard try await store.settings() != nil else { throw ScanStore.notSetUp }
        return try await ScanSubjects(store.backend).scanSubject(
            image, in: try request.namespace(), pull: pull ?? .always)
    }
}
