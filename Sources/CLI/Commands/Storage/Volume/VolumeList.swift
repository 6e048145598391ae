// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FoundationEssentials
internal import Model

struct VolumeList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List volumes.",
        discussion: """
            Examples:
              hivemind volume ls
              hivemind volume ls --size              list the largest first
            """)

    @Flag(help: "Measure and show the size of each volume.")
    var size = false
    @OptionGroup var part: ProjectServices
    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let (client, output) = try global.connect(scope)
        // Names are those of services in the words of `docker compose`, else of volumes.
        let named = output.terminal.project == nil ? part.services : []
        let use = named.isEmpty ? try await part.use(client, output.terminal) : nil
        var volumes = try await client.call(VolumeAPI.list, query: read.query)
        if let use { volumes.value.items = use.volumes(volumes.value.items) }
        for name in named where !volumes.value.items.contains(where: { $0.name == name }) {
            throw CLIError(
                .notFound, "volume `\(name)` does not exist", hint: "run `hivemind volume ls` to list the volumes")
        }
        if !named.isEmpty { volumes.value.items.removeAll { !named.contains($0.name) } }
        if size { volumes.value.items = try await measured(volumes.value.items) }
        if size || use != nil || !named.isEmpty { volumes.body = Array(try JSON.encode(volumes.value)) }
        let now = output.terminal.now()
        let items = volumes.value.items
        let users = output.format.isForPrograms ? items.map(\.usedBy) : try await VolumeUsers.names(of: items, client)
        var table = Table([
            "NAME", .namespace(items.map(\.namespace)), "DRIVER", "NODE", "USED BY", "AGE", .wide("PATH"),
            .init("STANDBY", shown: items.contains { $0.standby != nil }), .init("SIZE", right: true, shown: size),
        ])
        table.rows = zip(items, users).map { volume, users in
            [
                Cell(volume.name), Cell(volume.namespace), Cell(volume.driver), Cell(volume.node),
                .list(users), .age(volume.createdAt, now: now), Cell(volume.path),
                Cell(volume.standby?.summary), .bytes(volume.usedBytes),
            ]
        }
        try output.show(volumes, name: \.name, as: table)
        for volume in items where !output.format.isForPrograms {
            if let reason = volume.standby?.reason {
                output.note("warning: standby of `\(volume.name)`: \(reason.message.printable)")
            }
            if let origin = volume.oldCopyOf {
                output.note(
                    "note: `\(volume.name)` is an old copy of `\(origin)`; save it with `volume backup`, "
                        + "remove it with `volume delete`")
            } else if let lost = volume.lost {
                output.note("warning: \(lost.message.printable)")
            }
        }
        guard let first = volumes.value.items.first else {
            return output.next(use == nil ? "volume create NAME" : "up")
        }
        output.next("volume info \(first.name)", afterReading: true)
    }

    /// The largest first; at the end those whose nodes do not say it in time.
    private func measured(_ volumes: [VolumeView]) async throws -> [VolumeView] {
        var result: [VolumeView] = []
        for volume in volumes {
            do {
                let client = global.client(namespace: volume.namespace)
                let answer = try await client.call(VolumeAPI.get, volume.name, query: read.query)
                result.append(answer.value)
            } catch  where error.hasExit(.notFound) {
                // It was deleted meanwhile.
            }
        }
        return result.sorted { ($0.usedBytes ?? -1, $1.name) > ($1.usedBytes ?? -1, $0.name) }
    }
}

enum VolumeUsers {
    /// Apps that have each volume; where none does, schedules whose jobs will.
    static func names(of volumes: [VolumeView], _ client: Client) async throws -> [[String]] {
        guard volumes.contains(where: \.usedBy.isEmpty) else { return volumes.map(\.usedBy) }
        var crons: [CronView] = []
        do { crons = try await client.call(CronAPI.list).value.items } catch let error
            as CLIError
            where error.exit == .notFound || error.exit == .permission
        {
            // A token may not see them.
        }
        return volumes.map { volume in
            guard volume.usedBy.isEmpty else { return volume.usedBy }
            return crons.filter { cron in
                let service = cron.spec.service
                return cron.namespace == volume.namespace
                    && service.volumes(of: ReplicaVolumes.numbers(of: service.replicas)).contains(volume.name)
            }.map { "schedule \($0.name)" }
        }
    }
}
