// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Backend
internal import FoundationEssentials
internal import HTTPAPI
internal import Idioms
package import Model
internal import Orchestrator
internal import Secrets
internal import Store

extension PutAppRequest {
    /// The secrets that only backups or routes use. They are not part of the release: a rollback must not restore old
    /// access keys or an expired certificate.
    package var backupSecrets: Set<FileKey> {
        let names: [String] = services.flatMap { $0.automation?.backups ?? [] }.compactMap(\.rule.bucket?.credentials)
        let routed: [String] = services.flatMap { $0.routes ?? [] }.flatMap(\.spec.secretNames)
        return Set((names + routed).map { FileKey(.secret, $0) }).subtracting(services.flatMap(\.fileKeys))
    }
}

/// Secrets and configs that are part of a release.
extension Deployer {
    /// Seals the secrets of a deploy, and leaves out content that the cluster has already.
    /// - Parameter isPlan: nothing is sealed, because sealing may create the cluster's key.
    func deployFiles(of request: PutAppRequest, app: ObjectKey, isPlan: Bool) async throws -> [ReleaseFile]? {
        guard let files = request.files, !files.isEmpty else { return nil }
        try await backend.catchUp()
        var stored: [ReleaseFile] = []
        let separate: Set<FileKey> = request.backupSecrets
        for file in files {
            var entry = ReleaseFile(kind: file.kind, name: file.name, staged: file.staged, shared: file.shared)
            if separate.contains(file.key) {
                guard file.data != nil else {
                    throw Problem(
                        .invalidSpec, "files: the backup credentials `\(file.name)` need `data`",
                        hint: "send their content with the deploy, or use a secret from `hivemind secret set`")
                }
                (entry.shared, entry.detached) = (nil, true)
            }
            if let data = file.data {
                entry.data = try await newData(data, of: file.key, app: app, isPlan: isPlan)
            } else if isPlan, let mark = request.given?["\(file.key)"],
                try await !news(among: ["\(file.key)": mark], in: app.namespace).isEmpty
            {
                // Too large for the request. A plan needs only to know that it differs.
                entry.data = mark
            }
            stored.append(entry)
        }
        return stored
    }

    /// Uploads the content that does not fit into the log entry of the deploy. It has no effect until the deploy names it.
    func stageLargeFiles(of deploy: inout PutApp) async throws {
        var space: Int = AppFile.inlineBytesMax
        for (index, file) in (deploy.files ?? []).enumerated() {
            guard let data = file.data else { continue }
            // Sealing has made a secret larger by 16/9.
            let size: Int = file.kind == .secret ? data.utf8.count * 9 / 16 : data.utf8.count
            guard size > space else {
                space -= size
                continue
            }
            let key: ObjectKey = deploy.spec.key.sibling(file.name)
            let staged: UInt64 = try await backend.writePrerequisite(
                .stageFile(StageFile(kind: file.kind, file: key, data: data)))
            deploy.files?[index].staged = staged
            deploy.files?[index].data = nil
        }
    }

    /// A line with the limits of a limited caller comes before the JSON. An edit of the files stays within them.
    func sealed(_ project: KeptProject?) async throws -> SealedProject? {
        guard var project else { return nil }
        var json: Data = try JSON.encodeExact(project)
        // Escapes can make the JSON much larger than the text.
        if project.files.isEmpty || project.isTooLarge || json.count > 2 * KeptProject.bytesMax {
            // The next deploy still needs the domains and the marks.
            (project.files, project.variables) = ([], [])
            json = try JSON.encodeExact(project)
            guard json.count <= KeptProject.bytesMax else { return SealedProject(sealed: nil) }
        }
        var text: String = String(utf8: json)
        if let caller: Caller = try RequestContext.required()?.caller, caller.isRestricted {
            text = "\(caller.limits.text)\n\(text)"
        }
        return SealedProject(sealed: try await backend.seal.seal(Secret(text)))
    }

    /// The secrets that the services of a request use, and that neither the request nor the cluster provides.
    package func missingSecrets(of request: PutAppRequest, app: ObjectKey) async throws -> [String] {
        let used: Set<FileKey> = Set(request.services.flatMap(\.fileKeys))
        let names: [String] = used.subtracting((request.files ?? []).map(\.key)).filter { $0.kind == .secret }.map(
            \.name)
        return try await backend.state.read { view in
            let spec: AppSpec = AppSpec(key: app, services: request.services)
            let provided: [ObjectKey] = try backend.serviceOperators.flatMap {
                try $0.providedSecrets(for: spec, in: view)
            }
            return try names.sorted().filter { name in
                let key: ObjectKey = app.sibling(name)
                return try !provided.contains(key) && view.newestSecret(key) == nil
            }
        }
    }

    package func stageFile(_ file: AppFile, for app: ObjectKey) async throws -> StagedFileView {
        guard let content = file.data else { throw Problem(.badRequest, "`data` is missing") }
        try await backend.catchUp()
        guard let data = try await newData(content, of: file.key, app: app, isPlan: false) else {
            return StagedFileView(staged: nil)
        }
        let key = app.sibling(file.name)
        return StagedFileView(
            staged: try await backend.write(.stageFile(StageFile(kind: file.kind, file: key, data: data))).index)
    }

    /// - Returns: nil if the newest version has this content.
    private func newData(_ data: SecretBytes, of file: FileKey, app: ObjectKey, isPlan: Bool) async throws -> String? {
        let key = app.sibling(file.name)
        if file.kind == .config {
            let newest = try await backend.state.read { try $0.config(key)?.data }
            // `SecretBytes` compares in optimized code.
            return newest.map { SecretBytes(Array($0.utf8)) } == data
                ? nil : String(utf8: data.bytes)
        }
        let (newest, current) = try await backend.state.read { view in
            let version = try view.services(of: app).compactMap { $0.removed ? nil : $0.spec.version(of: file) }.max()
            return (try view.newestSecret(key), try version.flatMap { try view.secret(key, version: $0) })
        }
        // The state compares ciphertexts, so the one that the app runs with is used again: its tasks then stay.
        if let current, try await SecretStore(backend).isContent(data, of: current) {
            return current.sealedData == newest?.sealedData ? nil : current.sealedData
        }
        if let newest, newest != current, try await SecretStore(backend).isContent(data, of: newest) { return nil }
        return isPlan
            ? String(repeating: "x", count: data.bytes.count * 16 / 9 + 40) : try await backend.seal.seal(data.base64)
    }
}
