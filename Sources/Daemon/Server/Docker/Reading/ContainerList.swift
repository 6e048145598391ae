// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import BaseText
internal import ContainerRuntime
internal import DaemonSupport
internal import HTTPAPI
internal import Model
internal import Replication
internal import Synchronization

/// `GET /containers/json`
struct ContainerList {
    private static let filterKeys: Set<String> = [
        "ancestor", "before", "exited", "expose", "health", "id", "is-task", "label", "name", "network", "publish",
        "isolation", "since", "status", "volume",
    ]
    private static let bytesMax: Int = 16 << 20
    private static let entryBytesMax: Int = 16 << 10

    let catalog: ContainerCatalog
    let snapshot: ContainerSnapshot
    let request: DockerRequest

    func reply() async throws -> DockerReply {
        let filters: DockerFilters = try request.filters(Self.filterKeys)
        let limit: Int = try request.integer("limit") ?? 0
        let showsAll: Bool = request.flag("all") || limit > 0 || !filters["status"].isEmpty
        var chosen: [DockerContainer] = try matching(filters, showsAll: showsAll)
        // Only the labels of deployed tasks depend on their images.
        chosen.removeAll { $0.isStandalone && !filters.allows(labels: $0.labels) }
        let images: [String: JSONValue] = await catalog.images.configs(of: chosen)
        let isExposed: ([String]) -> Bool = try Self.portTest(filters, "expose")
        if !filters["expose"].isEmpty { chosen.removeAll { !isExposed(document($0, images).exposedPorts) } }
        if !filters["label"].isEmpty { chosen.removeAll { !filters.allows(labels: document($0, images).labels) } }
        if limit > 0 { chosen = Array(chosen.prefix(limit)) }
        if request.caller.namespace != nil { try checkSize(of: chosen, images) }
        let sizes: [TaskID: ContainerSize] = request.flag("size") ? try await catalog.sizes(of: chosen) : [:]
        return DockerReply(200, type: "application/json", bytes: json(chosen, images, sizes))
    }

    func json(_ chosen: [DockerContainer], _ images: [String: JSONValue], _ sizes: [TaskID: ContainerSize]) -> [UInt8] {
        let now: Timestamp = Clock.now()
        var writer: JSONWriter = JSONWriter(reserving: chosen.count * 1500)
        var largeBytes: [String: Int] = [:]
        writer.put(array: chosen) { writer, container in
            writer.put("{\"Names\":[")
            writer.put(quoted: "/" + request.shownName(container.name, in: container.namespace))
            writer.put("],\"Status\":\"\(container.status(now: now))\",")
            if let size = container.task.flatMap({ sizes[$0] }) {
                writer.put("\"SizeRw\":\(size.written),\"SizeRootFs\":\(size.total),")
            }
            // An error would let one namespace break the list of a proxy that serves all.
            let isFull = largeBytes[container.namespace] ?? 0 > Self.bytesMax
            let text = isFull ? shortMembers(of: container) : constantMembers(of: container, images)
            if text.utf8.count > Self.entryBytesMax { largeBytes[container.namespace, default: 0] += text.utf8.count }
            writer.put(text)
        }
        writer.put("\n")
        return writer.bytes
    }

    /// Each replica repeats the labels and the command of its service.
    private func checkSize(of chosen: [DockerContainer], _ images: [String: JSONValue]) throws {
        var bytes = 0
        for container in chosen {
            bytes += constantMembers(of: container, images).utf8.count
            guard bytes <= Self.bytesMax else {
                throw DockerError(400, "the list exceeds 16 MiB; use a filter or `--last`")
            }
        }
    }

    /// Includes the closing brace.
    private func constantMembers(of container: DockerContainer, _ images: [String: JSONValue]) -> String {
        if let known = container.summaries.texts.withLock({ $0[request.isRedacted] }) { return known }
        let document: ContainerDocument = document(container, images)
        let text: String = String(document.summary.jsonText.dropFirst())
        if document.image != nil, text.utf8.count <= Self.entryBytesMax {
            container.summaries.texts.withLock { $0[request.isRedacted] = text }
        }
        return text
    }

    /// An entry without the labels, command, mounts and ports of its spec, unless it is known to be small.
    private func shortMembers(of container: DockerContainer) -> String {
        if let known = container.summaries.texts.withLock({ $0[request.isRedacted] }) { return known }
        var short = container
        let spec = container.spec
        (short.spec, short.ports) = (ServiceSpec(name: spec.name, image: spec.image, imageDigest: spec.imageDigest), [])
        return String(document(short, [:]).summary.jsonText.dropFirst())
    }

    private func document(_ container: DockerContainer, _ images: [String: JSONValue]) -> ContainerDocument {
        ContainerDocument(
            container: container, image: images[container.spec.imageDigest ?? ""], volumes: snapshot.volumes,
            isRedacted: request.isRedacted)
    }

    private func matching(_ filters: DockerFilters, showsAll: Bool) throws -> [DockerContainer] {
        try filters.check("status", among: DockerContainer.State.allCases.map(\.rawValue))
        try filters.check("health", among: TaskHealth.allCases.map(\.rawValue))
        guard filters["exited"].allSatisfy({ Int($0) != nil }) else {
            throw DockerError(400, "invalid filter 'exited': use an exit code")
        }
        let hasName: (String) -> Bool = try filters.pattern("name")
        let isPublished: ([String]) -> Bool = try Self.portTest(filters, "publish")
        // Docker means the tasks of Swarm.
        if try filters.flag("is-task") == true { return [] }
        return try window(filters).filter { (container: DockerContainer) -> Bool in
            let name: String = request.shownName(container.name, in: container.namespace)
            let state: DockerContainer.State = container.listedState
            // Traefik lists with `all`, and then trusts `inspect`, where a draining container still runs.
            if container.isDraining, filters["status"].isEmpty { return false }
            guard showsAll || state == .running || state == .paused || state == .restarting,
                filters.allows("isolation", { $0 == "default" }), hasName(name) || hasName("/\(name)"),
                filters.allows("id", { container.id.hasPrefix($0) }),
                filters.allows("status", { $0 == state.rawValue }),
                filters.allows("health", { $0 == container.health.rawValue }),
                filters.allows("exited", { state == .exited && Int($0) == container.exitCode }),
                filters.allows("ancestor", { Self.hasImage(container, $0) }),
                filters.allows("volume", { hasMount(container, $0) }),
                filters.allows(
                    "network", { text in container.networks.contains { $0.name == text || $0.id.hasPrefix(text) } })
            else { return false }
            return isPublished(container.ports.map { "\($0.hostPort ?? 0)/\($0.protocol.rawValue)" })
        }
    }

    /// The containers that were created after `since` and before `before`.
    private func window(_ filters: DockerFilters) throws -> ArraySlice<DockerContainer> {
        let all: [DockerContainer] = snapshot.containers(for: request)
        func positions(_ key: String) throws -> [Int] {
            let ids: [String] = try (filters[key] + request.queries(key)).map { try snapshot.find($0, for: request).id }
            return ids.compactMap { id in all.firstIndex { $0.id == id } }
        }
        return all.prefix(try positions("since").min() ?? all.count).dropFirst(
            (try positions("before").max() ?? -1) + 1)
    }

    private func hasMount(_ container: DockerContainer, _ text: String) -> Bool {
        document(container, [:]).mounts.elements.contains { mount in
            ["Name", "Source", "Destination"].contains { mount[$0]?.text == text }
        }
    }

    private static func hasImage(_ container: DockerContainer, _ text: String) -> Bool {
        if DockerID.isPrefix(text, ofDigest: container.spec.imageDigest ?? "") { return true }
        guard let wanted = try? ImageReference(text) else { return false }
        return wanted.digest.map { $0 == container.spec.imageDigest }
            ?? (wanted == (try? ImageReference(container.image)))
    }

    /// For values such as `80`, `53/udp` and `8000-8080/tcp`.
    private static func portTest(_ filters: DockerFilters, _ key: String) throws -> ([String]) -> Bool {
        func parsed(_ text: String) -> (range: ClosedRange<UInt16>, transport: Substring)? {
            let parts: [Substring] = text.parts(between: "/", maxSplits: 1)
            let ends: [Substring] = parts[0].parts(between: "-", maxSplits: 1)
            guard let low = UInt16(ends[0]), let high = UInt16(ends[ends.count - 1]), low <= high else { return nil }
            return (low...high, parts.count == 2 ? parts[1] : "tcp")
        }
        let wanted: [(range: ClosedRange<UInt16>, transport: Substring)] = filters[key].compactMap(parsed)
        guard wanted.count == filters[key].count else {
            throw DockerError(400, "invalid filter '\(key)': use PORT[-PORT][/PROTOCOL]")
        }
        return { ports in
            wanted.isEmpty
                || ports.compactMap(parsed).contains { port in
                    wanted.contains { $0.transport == port.transport && $0.range.overlaps(port.range) }
                }
        }
    }
}

/// The bytes that a container has written, without and with its image.
typealias ContainerSize = (written: Int64, total: Int64)

extension ContainerCatalog {
    /// Covers only the containers on this node.
    nonisolated func sizes(of containers: [DockerContainer]) async throws -> [TaskID: ContainerSize] {
        let written: [TaskID: Int64] = try await CPUShare.scan { try await backend.effects.runtime.disk() }.reduce(
            into: [:]) {
                $0[$1.task] = $1.fileBytes
            }
        var sizes: [TaskID: ContainerSize] = [:]
        for container in containers where container.node == backend.identity.id {
            guard let task = container.task, let digest = container.spec.imageDigest else { continue }
            let own: Int64 = written[task] ?? 0
            let image: Int64 = await images.document(digest)?["size"]?.integer ?? 0
            sizes[task] = (own, own &+ image)
        }
        return sizes
    }
}
