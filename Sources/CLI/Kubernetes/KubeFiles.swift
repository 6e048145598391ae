// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Console
internal import Model
internal import Projects

/// `volumeMounts` of one container.
enum KubeFiles {
    static func mount(_ mount: KubeNode, in spec: inout ServiceSpec, _ pod: KubePod, _ draft: inout KubeDraft) {
        guard let name = mount["name"]?.text, let target = mount["mountPath"]?.text else {
            return draft.say(.refused, mount, "it has no \(mount["name"] == nil ? "name" : "mountPath")")
        }
        let isReadOnly = mount["readOnly"]?.isTrue == true
        func add(_ source: MountSpec.Source, readOnly: Bool = false) {
            spec.mounts.append(MountSpec(source: source, target: target, readOnly: readOnly || isReadOnly))
        }
        func wholeVolume(_ volume: String, readOnly: Bool = false) {
            if let part = mount["subPath"], part.text?.isEmpty == false {
                return draft.say(.refused, part, "a part of a volume cannot be mounted by itself")
            }
            add(.volume(volume), readOnly: readOnly)
        }
        if let volume = pod.templates[name] { return wholeVolume(volume) }
        guard let volume = pod.volume(name) else {
            return draft.say(.refused, mount, "the pod has no volume `\(name)`")
        }
        if let claim = volume["persistentVolumeClaim"] {
            wholeVolume(ObjectName.make(claim["claimName"]?.text ?? name), readOnly: claim["readOnly"]?.isTrue == true)
        } else if let nfs = volume["nfs"] {
            var export = NFSExport(source: "\(nfs["server"]?.text ?? ""):/")
            export.path = nfs["path"]?.text ?? ""
            if let fault = export.fault { return draft.say(.refused, nfs, fault) }
            if let part = mount["subPath"]?.text { export.path = AbsolutePath.normalized("\(export.path)/\(part)") }
            add(.nfs(export), readOnly: nfs["readOnly"]?.isTrue == true)
        } else if let path = volume["hostPath"] {
            guard let source = path["path"]?.text else { return draft.say(.refused, path, "it has no path") }
            if source.hasSuffix("/docker.sock") || source.hasSuffix("/containerd.sock") {
                return draft.say(.changed, path, "it is not there: what asks it for containers finds none")
            }
            if ["DirectoryOrCreate", "FileOrCreate"].contains(path["type"]?.text) {
                draft.say(.changed, path, "make it on the nodes first")
            }
            add(.bind(mount["subPath"]?.text.map { "\(source)/\($0)" } ?? source))
        } else if let empty = volume["emptyDir"] ?? (volume.entries.count == 1 ? volume : nil) {
            if pod.isShared(name) {
                let shared = ObjectName.make("\(pod.app)-\(name)", most: 35) + "-\(ReplicaVolumes.placeholder)"
                draft.say(.changed, empty, "containers share it as volume `\(shared)`, which stays")
                return wholeVolume(shared)
            }
            if empty["medium"]?.text != "Memory" {
                draft.say(.changed, empty, "it is in memory, and empty after every start")
            }
            add(.tmpfs(sizeBytes: KubeQuantity.whole(empty["sizeLimit"])))
        } else {
            give(files(of: volume, pod, &draft), at: mount, target, to: &spec, &draft)
        }
    }

    private struct Item {
        var path: String
        var kind: FileKind
        var name: String
        /// As the volume says, or the file itself.
        var mode: KubeNode?

        /// Who may read it goes by groups there that are not here: every user may.
        func spec(at target: String) -> FileSpec {
            let runs = UInt16(truncatingIfNeeded: mode?.integer ?? 0) & 0o111
            return FileSpec(name: name, target: target, mode: FileSpec.mode(0o444 | runs))
        }
    }

    /// Of a volume that is made of ConfigMaps and Secrets.
    private static func files(of volume: KubeNode, _ pod: KubePod, _ draft: inout KubeDraft) -> [Item] {
        var found: [Item] = []
        let parts = [volume] + (volume["projected"]?["sources"]?.items ?? [])
        for part in parts {
            for (key, kind) in [("configMap", FileKind.config), ("secret", .secret)] {
                guard let source = part[key] else { continue }
                let mode = source["defaultMode"] ?? volume["projected"]?["defaultMode"]
                found += files(of: source, kind, pod, &draft).map { item in
                    var item = item
                    item.mode = item.mode ?? mode
                    return item
                }
            }
        }
        return found
    }

    private static func files(
        of source: KubeNode, _ kind: FileKind, _ pod: KubePod, _ draft: inout KubeDraft
    ) -> [Item] {
        guard let name = source["name"]?.text ?? source["secretName"]?.text else {
            draft.say(.refused, source, "it has no name")
            return []
        }
        let object = draft.data.find(kind, name, in: pod.namespace)
        guard let wanted = source["items"]?.items else {
            guard let object else {
                draft.missing(source, kind, name)
                return []
            }
            return object.entries.map { Item(path: $0.key, kind: $0.kind, name: $0.name) }
        }
        return wanted.compactMap { item in
            guard let key = item["key"]?.text, let path = item["path"]?.text else {
                draft.say(.refused, item, "it has no \(item["key"] == nil ? "key" : "path")")
                return nil
            }
            if let entry = object?[key] {
                return Item(path: path, kind: entry.kind, name: entry.name, mode: item["mode"])
            }
            guard object == nil, kind == .secret, source["optional"]?.isTrue != true else {
                draft.missing(source, kind, object == nil ? name : "\(name)` with the key `\(key)")
                return nil
            }
            let secret = KubeData.name(.secret, name, key)
            draft.need(.secret, secret, in: pod.namespace, item)
            return Item(path: path, kind: .secret, name: secret, mode: item["mode"])
        }
    }

    private static func give(
        _ files: [Item], at mount: KubeNode, _ target: String, to spec: inout ServiceSpec, _ draft: inout KubeDraft
    ) {
        guard let part = mount["subPath"]?.text, !part.isEmpty else {
            for file in files {
                spec[file.kind].append(file.spec(at: joined(target, file.path)))
            }
            if !files.isEmpty {
                draft.say(.changed, mount, "files that the image has in the directory stay there, too")
            }
            return
        }
        let chosen = files.filter { $0.path == part || $0.path.hasPrefix("\(part)/") }
        if chosen.isEmpty, !files.isEmpty {
            draft.say(.refused, mount["subPath"] ?? mount, "the volume has no `\(part)`")
        }
        for file in chosen {
            let rest = String(file.path.dropFirst(part.count).drop { $0 == "/" })
            spec[file.kind].append(file.spec(at: rest.isEmpty ? target : joined(target, rest)))
        }
    }

    private static func joined(_ directory: String, _ path: String) -> String {
        directory.hasSuffix("/") ? directory + path : "\(directory)/\(path)"
    }
}
