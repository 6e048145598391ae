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
    /// Images that would be made now: all, or those the node lacks.
    func openBuilds(_ client: Client, all: Bool) async throws -> [ImageBuild] {
        guard !all, !builds.isEmpty else { return builds }
        let there = try await client.call(ImageAPI.list)
        let always = try await untrustedImages(client).union(rebuilt)
        return builds.filter { image in
            always.contains(image.image) || !there.value.items.contains { image.isNamed($0.name) }
        }
    }

    /// The built images that get their first secret, and their bases. Until then, a token without `secret` can store
    /// an image under their names.
    private func untrustedImages(_ client: Client) async throws -> Set<String> {
        func hasSecrets(_ build: ImageBuild, in services: [ServiceSpec]) -> Bool {
            services.contains { !$0[.secret].isEmpty && ($0.image == build.image || build.isNamed($0.image)) }
        }
        let wanted = builds.filter { hasSecrets($0, in: services) }
        guard !wanted.isEmpty else { return [] }
        let deployed = try await CurrentApp.find(app, client)?.services ?? []
        var names = Set(wanted.filter { !hasSecrets($0, in: deployed) }.map(\.image))
        guard !names.isEmpty, try await Self.mayHaveLimitedTokens(client) else { return [] }
        for build in builds.reversed() where names.contains(build.image) { names.formUnion(build.contextImages.values) }
        return names
    }

    /// Only an admin can tell that the cluster has none.
    private static func mayHaveLimitedTokens(_ client: Client) async throws -> Bool {
        guard try await client.call(TokenAPI.whoAmI).value.role == APIRole.admin.rawValue else { return true }
        return try await client.call(TokenAPI.list).value.items.contains { $0.without?.contains(.secret) == true }
    }

    /// Makes them, and says so.
    func build(_ client: Client, _ terminal: Terminal, all: Bool) async throws {
        for image in try await openBuilds(client, all: all) {
            terminal.note("building \(image.image.printable)")
            _ = try await image.run(client, terminal)
        }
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
