// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Idioms
internal import Model

// The mounts in the `HostConfig` of a standalone container. They come from the spec; the client's request only chooses their notation.
extension ContainerDocument {
    var hostMounts: [String: JSONValue] {
        var binds: [String] = []
        var objects: [JSONValue] = []
        var tmpfs: [String: JSONValue] = [:]
        let sent: SentSettings = SentSettings(container.spec)
        let sentBinds: [String] = sent.unchecked("Binds")?.textList ?? []
        let declared: [String: JSONValue] = sent.config["Volumes"]?.members ?? [:]
        for mount in allMounts {
            var entry: [String: JSONValue] = ["Target": .text(mount.target), "ReadOnly": .bool(mount.readOnly)]
            switch mount.source {
            case .bind(let path):
                (entry["Type"], entry["Source"]) = ("bind", .text(path))
                entry["BindOptions"] = mount.propagation.map { ["Propagation": .text($0.rawValue)] }
            case .volume(let name):
                let isAnonymous: Bool = container.spec.standalone?.anonymousVolumes?.contains(name) == true
                if isAnonymous, declared.keys.contains(where: mount.hasTarget) { continue }
                (entry["Type"], entry["Source"]) = ("volume", isAnonymous ? nil : .text(volumeName(name)))
                entry["VolumeOptions"] = mount.subPath.map { ["Subpath": .text($0)] }
                if mount.noCopy == true {
                    entry["VolumeOptions"] = ["Subpath": .text(mount.subPath ?? ""), "NoCopy": true]
                }
            case .tmpfs(let size):
                if let given = sent.unchecked("Tmpfs")?.textMap.first(where: { mount.hasTarget($0.key) }) {
                    tmpfs[given.key] = .text(given.value)
                    continue
                }
                let mode: Int = Int(mount.mode ?? "", radix: 8) ?? 0
                entry["Type"] = "tmpfs"
                entry["TmpfsOptions"] = ["SizeBytes": .integer(size ?? 0), "Mode": .number(mode)]
            case .nfs, .emptyDirectory: continue
            }
            if let source = entry["Source"]?.text, let text = bind(mount, from: source, asIn: sentBinds) {
                binds.append(text)
            } else {
                objects.append(.object(entry))
            }
        }
        var all: [String: JSONValue] = ["Binds": binds.isEmpty ? .null : .texts(binds)]
        if !objects.isEmpty { all["Mounts"] = .array(objects) }
        if !tmpfs.isEmpty { all["Tmpfs"] = .object(tmpfs) }
        return all
    }

    /// `SOURCE:TARGET[:OPTIONS]`, if the client used this notation for the mount.
    private func bind(_ mount: MountSpec, from source: String, asIn sent: [String]) -> String? {
        guard mount.subPath == nil, !source.contains(":") else { return nil }
        for text in sent {
            let parts: [String] = text.parts(between: ":").map(String.init)
            guard (2...3).contains(parts.count), mount.hasTarget(parts[1]) else { continue }
            let isReadOnly: Bool = parts.count == 3 && parts[2].split(separator: ",").contains("ro")
            let words: [Substring] = parts.count == 3 ? parts[2].split(separator: ",") : []
            let propagations: [MountPropagation] = words.compactMap { MountPropagation(rawValue: String($0)) }
            let isSame: Bool = propagations.last { $0.isShared || $0.isSlave } == mount.propagation
            if parts[0] == source, isReadOnly == mount.readOnly, isSame { return text }
            return "\(source):\(mount.target):\(mount.readOnly ? "ro" : "rw")"
        }
        return nil
    }
}

extension DockerContainer {
    /// The entries of `VolumesFrom` whose mounts this container really has.
    func volumesFrom(in snapshot: ContainerSnapshot, for request: DockerRequest) -> [String] {
        (SentSettings(spec).unchecked("VolumesFrom")?.textList ?? []).prefix(100).filter { entry in
            guard let other = try? snapshot.find(String(entry.prefix { $0 != ":" }), for: request) else { return false }
            return other.namespace == namespace
                && other.spec.mounts.allSatisfy { mount in
                    if case .tmpfs = mount.source { return true }
                    return spec.mounts.contains { $0.source == mount.source && $0.target == mount.target }
                }
        }
    }
}

extension MountSpec {
    fileprivate func hasTarget(_ path: String) -> Bool { SubPath.names(path) == SubPath.names(target) }
}
