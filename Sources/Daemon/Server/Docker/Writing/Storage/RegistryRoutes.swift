// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import BaseText
internal import ContainerRuntime
internal import DockerReading
internal import HTTPAPI
internal import Model
internal import Synchronization

/// Pull, push and login.
struct RegistryRoutes: Sendable {
    private final class Transfer: Sendable { let isDone: Atomic<Bool> = Atomic(false) }

    let images: DockerImages
    let logins: ClientLogins
    let importer: ImageImport

    var routes: [DockerRoute] {
        [
            DockerRoute("POST", "/images/create", .write, .image) { request in
                request.query("fromSrc") == nil ? try await pull(request) : try await importer.reply(request)
            },
            DockerRoute("POST", "/images/{name}/push", .write, .image, handler: push),
            DockerRoute("POST", "/auth", .write, .login, handler: logIn),
        ]
    }

    private func pull(_ request: DockerRequest) async throws -> DockerReply {
        try request.requireOwnPlatform()
        let reference: ImageReference = try request.imageName(request.query("fromImage") ?? "")
        let (name, shown): (String, String) = (reference.description, DockerImage.familiar(reference.description))
        let hasTag: Bool =
            request.query("tag") != nil || request.query("fromImage")?.split(separator: "/").last?.contains(":") == true
        let warnings: [JSONValue] = hasTag ? [] : [["status": "WARNING: Hivemind pulls only `latest`, not all tags"]]
        let before: String? = try? await images.find(name, request).id
        let first: JSONValue = [
            "status": .text("Pulling from \(reference.repository)"), "id": .text(reference.tag ?? shown),
        ]
        // An image that needs the client's login must not serve other namespaces.
        let query: [String: String] = try ClientLogins.isSent(with: request) ? ["owner": request.namespace] : [:]
        return try await report(name, ImageAPI.pulls, as: "Downloading", first: first, request) {
            let digest: String = try await request.call(
                ImageAPI.pull, query: query, body: PullImageRequest(image: name)
            ).digest
            images.publish("pull", shown, name: reference.name, request)
            let result: String = digest == before ? "Image is up to date" : "Downloaded newer image"
            return warnings + [
                ["status": .text("Digest: \(digest)")], ["status": .text("Status: \(result) for \(shown)")],
            ]
        }
    }

    private func push(_ request: DockerRequest) async throws -> DockerReply {
        try request.requireOwnPlatform()
        let reference: ImageReference = try request.imageName(request.name)
        let hasTag: Bool = request.query("tag") != nil || request.name.hasSuffix(":\(reference.tag ?? "")")
        let names: [ImageReference] = try await images.all(request).flatMap(\.stored).filter {
            hasTag ? $0 == reference : $0.name == reference.name && $0.digest == nil
        }
        guard let name = names.first?.description else { throw DockerError.noSuch("image", request.name) }
        let first: JSONValue = ["status": .text("The push refers to repository [\(reference.name)]")]
        return try await report(name, ImageAPI.pushes, as: "Pushing", first: first, request) {
            var lines: [JSONValue] = []
            for one in names {
                let pushed: PushedImage = try await request.call(
                    ImageAPI.push, body: PushImageRequest(image: one.description))
                images.publish("push", DockerImage.familiar(one.description), name: one.name, request)
                lines.append(["status": .text("\(one.tag ?? ""): digest: \(pushed.digest) size: \(pushed.sizeBytes)")])
            }
            return lines
        }
    }

    /// Holds the headers back until layers move, so that a missing image or a denied login gets its status code.
    private func report(
        _ name: String, _ progress: Endpoint<NoBody, ItemList<PullProgress>>, as status: String, first: JSONValue,
        _ request: DockerRequest, _ run: @escaping @Sendable () async throws -> [JSONValue]
    ) async throws -> DockerReply {
        let transfer: Transfer = Transfer()
        let work: Task<[JSONValue], any Error> = Task {
            defer { transfer.isDone.store(true, ordering: .releasing) }
            return try await logins.using(request, for: name, run)
        }
        /// Nil once the transfer has ended.
        @Sendable func layers(after pause: Duration) async throws -> [PullProgress.Layer]? {
            try await Task.sleep(for: pause)
            if transfer.isDone.load(ordering: .acquiring) { return nil }
            return try await request.call(progress).items.first { $0.image == name }?.layers ?? []
        }
        while (try? await layers(after: .milliseconds(25)))?.isEmpty == true {}
        if transfer.isDone.load(ordering: .acquiring) { _ = try await work.value }
        return .stream { output in
            defer { work.cancel() }
            try await output.write(json: first)
            var sent: [PullProgress.Layer] = []
            while let current = try await layers(after: .milliseconds(sent.isEmpty ? 10 : 200)) {
                for layer in current where !sent.contains(layer) {
                    let detail: JSONValue = [
                        "current": .integer(layer.receivedBytes), "total": .integer(layer.sizeBytes),
                    ]
                    let id: JSONValue = .text(String(layer.digest.dropFirst(7).prefix(12)))
                    try await output.write(json: ["status": .text(status), "id": id, "progressDetail": detail])
                }
                sent = current
            }
            let last: [JSONValue]
            do { last = try await work.value } catch { last = [request.errorLine(error)] }
            for line in last { try await output.write(json: line) }
        }
    }

    /// Only checks the login. The client keeps it, and sends it with each transfer.
    private func logIn(_ request: DockerRequest) async throws -> DockerReply {
        let auth: JSONValue = try await request.json()
        guard let login = ClientLogins.login(auth) else {
            throw DockerError(400, "a username and a password are required")
        }
        let registry: String = try RegistryName.named(ClientLogins.field("serveraddress", of: auth) ?? RegistryName.hub)
        let backend: NodeBackend = images.catalog.backend
        do {
            try await backend.effects.runtime.check(
                login, for: ScopedName(owner: request.caller.namespace, name: registry).description)
        } catch { throw backend.problem(for: error) }
        return .json(["Status": "Login Succeeded", "IdentityToken": ""])
    }
}
