// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import BaseText
internal import FeatureAPI
internal import GitSources
internal import HTTPAPI
internal import HTTPClient
internal import Model
internal import ProjectDeploys

/// Reads a source of templates for the caller of a request. Nothing else contacts a source.
struct CatalogDownload: Sendable {
    private static let client: HTTPClient = HTTPClient(transfersMax: 4, proxies: .environment())
    private static let fileEndings: [String] = [".json", ".yaml", ".yml"]

    let backend: NodeBackend
    let scratch: ScratchDirectories
    let caller: Caller

    /// The settings of a request. A URL counts as git until `read` has found a file there.
    static func source(named name: String, _ request: TemplateSourceRequest, namespace: String) throws(Problem)
        -> TemplateSource
    {
        try Problem.at("name", Validation.name(name, kind: "template source"))
        let location: String = request.location
        guard (1...1_000).contains(location.utf8.count), !location.unicodeScalars.contains(where: Validation.isControl)
        else { throw Problem(.badRequest, "the location must be one line of 1 to 1,000 bytes").at("location") }
        let isFolder: Bool = request.files != nil
        var view: TemplateSourceView = TemplateSourceView(
            name: name, kind: isFolder ? .folder : .git,
            location: isFolder ? location : String(location.prefix { $0 != "?" && $0 != "#" }))
        (view.branch, view.path, view.credentials) = (
            filled(request.branch), filled(request.path), filled(request.credentials)
        )
        guard !isFolder && !isFile(view.location) || (view.branch ?? view.path ?? view.credentials) == nil else {
            throw Problem(.badRequest, "only a git repository has a branch, a path and credentials").at("location")
        }
        return TemplateSource(view: view, location: location, namespace: namespace)
    }

    /// Sets the kind and the commit of the source.
    func read(_ source: inout TemplateSource) async throws -> TemplateCatalog {
        let view: TemplateSourceView = source.view
        let isWeb: Bool = ["https://", "http://"].contains(where: view.location.hasBytePrefix)
        let isGit: Bool =
            !isWeb || view.location.hasByteSuffix(".git") || (view.branch ?? view.path ?? view.credentials) != nil
        if !isGit {
            let name: String? = Self.isFile(view.location) ? view.location.splitBytes(at: "/").last : nil
            // Without a file's ending, the address is a catalogue in JSON or a repository.
            let reply: HTTPResponse = try await download(source.location)
            if name != nil, !reply.isSuccess {
                throw Problem(
                    .providerUnreachable, "\(view.location) answered with status \(reply.status)", hint: "check the URL"
                )
            }
            if name != nil || reply.isSuccess && reply.body.first(where: { $0 > 32 }) == UInt8(ascii: "{") {
                (source.view.kind, source.view.commit) = (.url, nil)
                guard let text: String = try? String(userFile: reply.body[...]) else {
                    throw Problem(.invalidSpec, "\(view.location): \(NotUTF8.message)", hint: NotUTF8.hint)
                }
                let files: [String: String] = [name ?? "templates.json": text]
                return try await TemplateWorker.run(.read(files: files), for: caller.share)
            }
        }
        var settings: SourceSettings = SourceSettings(git: source.location)
        (settings.branch, settings.path, settings.credentials) = (view.branch, view.path, view.credentials)
        let key: ObjectKey = ObjectKey(namespace: source.namespace, name: view.name)
        let (commit, catalog): (String, TemplateCatalog) = try await scratch.withDirectory { directory in
            let folder: String = "\(directory)/checkout"
            let commit: String = try await RepositoryDownload.checkOut(
                settings, for: key, as: caller, backend: backend, in: directory, to: folder)
            let job: TemplateJob = .readCheckout(folder: folder, path: view.path)
            return (commit, try await TemplateWorker.run(job, in: directory, for: key.namespace))
        }
        (source.view.kind, source.view.commit) = (.git, commit)
        return catalog
    }

    /// Has the guards of a git source: a limited caller reaches only a server with a trusted certificate.
    private func download(_ url: String) async throws -> HTTPResponse {
        guard !url.drop(while: { $0 != "/" }).dropFirst(2).prefix(while: { $0 != "/" }).contains("@") else {
            throw Problem(
                .badRequest, "the URL must not contain a user name, password or token",
                hint: "use a git repository with --credentials")
        }
        var request: HTTPRequest = HTTPRequest(url: url)
        request.limits = HTTPLimits(total: .seconds(120), bodyBytesMax: 2 * TemplateCatalog.bytesMax)
        if caller.isRestricted {
            guard url.hasBytePrefix("https://") else {
                throw Problem(
                    .forbidden, "\(caller) may not use plain http for templates",
                    hint: "use https, or ask an operator whose token has no limits")
            }
            // A redirect could lead to plain http.
            request.followsRedirects = false
        }
        do throws(HTTPError) { return try await Self.client.send(request) } catch {
            if error.code == .cancelled { throw CancellationError() }
            let shown: String = String(url.prefix { $0 != "?" })
            throw Problem(
                error.code == .tooLarge ? .payloadTooLarge : .providerUnreachable,
                "cannot download the templates: \(error.message.replacingBytes(url, with: shown))",
                hint: error.hint ?? "check the URL, and that this node can reach it")
        }
    }

    private static func isFile(_ location: String) -> Bool {
        location.hasBytePrefix("http") && fileEndings.contains(where: location.lowercased().hasByteSuffix)
    }

    private static func filled(_ text: String?) -> String? { text?.isEmpty == false ? text : nil }
}
