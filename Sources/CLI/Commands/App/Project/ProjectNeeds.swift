// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Projects

/// What has to be there before services of a project run.
extension ProjectPlan {
    /// The builds that must run now: all, or those whose image the namespace lacks on the node.
    func openBuilds(_ client: Client, all: Bool) async throws -> [ImageBuild] {
        guard !all, builds.contains(where: { !rebuilt.contains($0.image) }) else { return builds }
        // A cluster-wide image of the same name may come from another namespace's files.
        let own = try await client.call(ImageAPI.list).value.items.filter { $0.namespace != nil }
        let open = builds.filter { image in
            rebuilt.contains(image.image) || !own.contains { image.isNamed($0.name) }
        }
        return try await distrustsImages(besides: open, client) ? builds : open
    }

    /// Tells a request which images are built first, and which are taken as they are.
    func describe(_ open: [ImageBuild], in request: inout PutAppRequest) {
        var given = request.given ?? [:]
        for name in open.flatMap(\.names) { given["image/\(name)"] = "built" }
        let reused = reusedImages(besides: open)
        (request.given, request.reused) = (given, reused.isEmpty ? nil : reused)
    }

    func reusedImages(besides open: [ImageBuild]) -> [String] { builds.filter { !open.contains($0) }.map(\.image) }

    /// Whether the daemon would reject the reused images, because one gets its first secret.
    private func distrustsImages(besides open: [ImageBuild], _ client: Client) async throws -> Bool {
        let users = services.filter { service in
            !service[.secret].isEmpty
                && builds.contains { $0.names.contains(service.image) || $0.isNamed(service.image) }
        }
        var request = PutAppRequest(services: users)
        describe(open, in: &request)
        guard request.reused != nil, !users.isEmpty else { return false }
        // The deploy itself reports every other rejection.
        do { _ = try await client.call(AppAPI.plan, app, body: request) } catch let error as CLIError {
            return error.cause == .untrustedImage
        }
        return false
    }

    /// Runs these builds. Those with the same inputs run once.
    /// - Returns: the digests by name.
    @discardableResult
    func build(_ open: [ImageBuild], _ client: Client, _ terminal: Terminal) async throws -> [String: String] {
        var digests: [String: String] = [:]
        for image in ImageBuild.merged(open) {
            terminal.note("building \(image.names.joined(separator: ", ").printable)")
            let built = try await image.run(client, terminal).value.items
            for name in image.names { digests[name] = built.first { image.isNamed($0.name) }?.digest }
        }
        return digests
    }

    /// As with Docker, an image that exists is not built again, although its files may have changed.
    func noteReusedImages(besides open: [ImageBuild], _ terminal: Terminal) {
        let names = reusedImages(besides: open).map { "`\($0.printable)`" }
        guard !names.isEmpty else { return }
        terminal.note(
            "note: using the existing \(names.count == 1 ? "image" : "images") \(names.joined(separator: ", ")); "
                + "add --build to include changes to the files")
    }

    /// Paths that are mounted and not there, as Docker does it.
    func makeDirectories() throws(CLIError) {
        for path in directories {
            do { try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true) } catch {
                throw CLIError(
                    .general, "cannot create the bind mount source `\(path)`: \(String(cString: strerror(errno)))")
            }
        }
    }
}

extension ProjectPlan.GivenFile {
    /// - Returns: false while something has it.
    func remove(_ client: Client) async throws -> Bool {
        do {
            _ = try await client.send(kind == .secret ? SecretAPI.delete : ConfigAPI.delete, name)
            return true
        } catch let error as CLIError where [.notFound, .conflict].contains(error.exit) {
            return error.exit == .notFound
        }
    }
}
