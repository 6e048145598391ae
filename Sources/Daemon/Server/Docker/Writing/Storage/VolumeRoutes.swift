// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import DockerReading
internal import HTTPAPI
internal import Model

struct VolumeRoutes: Sendable {
    let volumes: DockerVolumes

    var routes: [DockerRoute] {
        [
            DockerRoute("GET", "/volumes", .read, .volume, handler: list),
            DockerRoute("GET", "/volumes/{name}", .read, .volume) { request in
                .json(try await documents([try await volumes.find(request.name, request)], request)[0])
            },
            DockerRoute("POST", "/volumes/create", .write, .volume, handler: create),
            DockerRoute("POST", "/volumes/prune", .write, .volume, handler: prune),
            DockerRoute("DELETE", "/volumes/{name}", .write, .volume) { request in
                do { try await volumes.remove(try await volumes.find(request.name, request), request) } catch let error
                    as DockerError
                {
                    guard error.status == 404, request.flag("force") else { throw error }
                }
                return DockerReply(204)
            },
        ]
    }

    func documents(_ chosen: [DockerVolume], _ request: DockerRequest, measured: Bool = false) async throws
        -> [JSONValue]
    {
        guard !chosen.isEmpty else { return [] }
        let views: [ObjectKey: VolumeView] = try await request.call(VolumeAPI.list).items.reduce(into: [:]) {
            $0[ObjectKey(namespace: $1.namespace, name: $1.name)] = $1
        }
        var all: [JSONValue] = []
        for volume in chosen {
            var entry: [String: JSONValue] = ["Driver": "local", "Scope": "local", "Options": .texts(volume.options)]
            entry["Name"] = .text(request.shownName(volume.name, in: volume.key.namespace))
            entry["Labels"] = .texts(volume.labels)
            entry["CreatedAt"] = .time(volume.createdAt)
            entry["Mountpoint"] = .text(views[volume.key]?.path ?? "")
            entry["Status"] = .texts(["Node": views[volume.key]?.node ?? "", "Volume": volume.key.description])
            if measured {
                entry["UsageData"] = [
                    "Size": .integer(await size(of: volume, request) ?? -1), "RefCount": .number(volume.users.count),
                ]
            }
            all.append(.object(entry))
        }
        return all
    }

    private func size(of volume: DockerVolume, _ request: DockerRequest) async -> Int64? {
        let query: [String: String] = ["namespace": volume.key.namespace, "consistency": "local"]
        return try? await request.call(VolumeAPI.get, volume.key.name, query: query).usedBytes
    }

    private func list(_ request: DockerRequest) async throws -> DockerReply {
        let filters: DockerFilters = try request.filters(["dangling", "driver", "label", "name"])
        let isDangling: Bool? = try filters.flag("dangling")
        let hasName: (String) -> Bool = try filters.pattern("name")
        let chosen: [DockerVolume] = try await volumes.all(request).filter { volume in
            guard isDangling == nil || isDangling == Self.isDangling(volume, request) else { return false }
            return filters.allows(labels: volume.labels) && filters.allows("driver") { $0 == "local" }
                && hasName(request.shownName(volume.name, in: volume.key.namespace))
        }
        return .json(["Volumes": .array(try await documents(chosen, request)), "Warnings": []])
    }

    /// Clean-up scripts delete dangling volumes, so the data of apps and of other namespaces never counts.
    private static func isDangling(_ volume: DockerVolume, _ request: DockerRequest) -> Bool {
        volume.users.isEmpty && volume.isStandalone && volume.key.namespace == request.namespace
    }

    private func create(_ request: DockerRequest) async throws -> DockerReply {
        var name: String?
        var labels: [String: String] = [:]
        var options: [String: String] = [:]
        for (key, value) in try await request.json().members where ![.null, "", [:]].contains(value) {
            switch (key.lowercased(), value) {
            case ("name", .text(let text)): name = text
            case ("labels", .object(let members)) where members.count == value.textMap.count: labels = value.textMap
            case ("driver", .text("local")): break
            case ("driver", .text(let driver)):
                throw DockerError(404, "volume driver \(Validation.shown(driver)) not found; use `local`")
            case ("driveropts", .object(let members)) where members.count == value.textMap.count:
                options = value.textMap
            default: throw DockerError(400, "invalid or unsupported volume option \(Validation.shown(key))")
            }
        }
        return .json(
            try await documents([try await volumes.ensure(name, labels: labels, options: options, request)], request)[
                0], status: 201)
    }

    private func prune(_ request: DockerRequest) async throws -> DockerReply {
        let filters: DockerFilters = try request.filters(["all", "label", "label!"])
        let takesNamed: Bool = try filters.flag("all") ?? (request.version < 42)
        var names: [String] = []
        var bytes: Int64 = 0
        for volume in try await volumes.all(request) where Self.isDangling(volume, request) {
            guard takesNamed || volume.isAnonymous, filters.allows(labels: volume.labels) else { continue }
            let used: Int64 = await size(of: volume, request) ?? 0
            do { try await volumes.remove(volume, request) } catch let error as DockerError where error.status == 409 {
                continue
            }
            names.append(volume.name)
            bytes += used
        }
        return .json(["VolumesDeleted": .texts(names), "SpaceReclaimed": .integer(bytes)])
    }
}
