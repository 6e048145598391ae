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
        return builds.filter { image in
            rebuilt.contains(image.image) || !there.value.items.contains { image.isNamed($0.name) }
        }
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
    /// Whether the cluster has it, with whatever content.
    func isThere(_ client: Client) async throws -> Bool {
        do {
            let endpoint = kind == .secret ? SecretAPI.get.description : ConfigAPI.get.description
            _ = try await client.send(client.request(endpoint, [name]))
            return true
        } catch let error as CLIError where error.exit == .notFound {
            return false
        }
    }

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
