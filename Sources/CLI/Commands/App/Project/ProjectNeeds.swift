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
    /// - Parameter outcome: what the refusal means: `nothing was deployed`.
    /// - Throws: `CLIError` of wrong use with every key that cannot be.
    func refuse(_ outcome: String = "nothing was deployed") throws(CLIError) {
        guard !refused.isEmpty else { return }
        let lines = refused.prefix(20).map { String(UpCommand.text($0).dropFirst("note: ".count)) }
        let isUnset = refused.allSatisfy { $0.remedy == .setVariable }
        let needsImport = refused.allSatisfy { $0.remedy == .importVolume }
        let other =
            needsImport
            ? "run the `volume import` command above; the Compose file does not need to change"
            : "edit the Compose file, or add an override file: -f compose.yaml -f override.yaml"
        throw .usage(
            "\(outcome): \(lines.joined(separator: "\n"))",
            hint: isUnset ? "set the environment variable in the shell or in the .env file" : other)
    }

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

    /// - Throws: `notFound` for an external volume that nobody has made.
    func checkVolumes(_ client: Client) async throws {
        guard !externalVolumes.isEmpty else { return }
        let there = try await client.call(VolumeAPI.list)
        let names = there.value.items.map(\.name)
        guard
            let missing = externalVolumes.first(where: { name in
                !names.contains { ReplicaVolumes.stands(name, for: $0) }
            })
        else { return }
        throw CLIError(
            .notFound, "external volume `\(missing)` does not exist", hint: "hivemind volume create \(missing)")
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
