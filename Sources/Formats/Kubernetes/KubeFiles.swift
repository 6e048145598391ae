// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model
internal import Projects

/// `volumeMounts` of one container.
enum KubeFiles {
    /// - Parameter spec: has its environment already.
    static func mount(_ mount: KubeNode, in spec: inout ServiceSpec, _ pod: KubePod, _ draft: inout KubeDraft) {
        guard let name = mount["name"]?.text, let target = mount["mountPath"]?.text else {
            return draft.refuse(mount, "`\(mount["name"] == nil ? "name" : "mountPath")` is required")
        }
        var entry = MountSpec(
            source: .tmpfs(sizeBytes: nil), target: target, readOnly: mount["readOnly"]?.isTrue == true)
        guard readSubPath(of: mount, into: &entry, spec, &draft) else { return }
        entry.propagation = propagation(of: mount, isHostPath: pod.volume(name)?["hostPath"] != nil, &draft)
        func add(_ source: MountSpec.Source, readOnly: KubeNode? = nil) {
            entry.source = source
            if readOnly?.isTrue == true { entry.readOnly = true }
            spec.mounts.append(entry)
        }
        if let volume = pod.templates[name] { return add(.volume(volume)) }
        guard let volume = pod.volume(name) else {
            return draft.refuse(mount, "the pod has no volume `\(name)`")
        }
        if let claim = volume["persistentVolumeClaim"] {
            add(.volume(ObjectName.make(claim["claimName"]?.text ?? name)), readOnly: claim["readOnly"])
        } else if let nfs = volume["nfs"] {
            var export = NFSExport(source: "\(nfs["server"]?.text ?? ""):/")
            export.path = nfs["path"]?.text ?? ""
            if let fault = export.fault { return draft.refuse(nfs, fault) }
            add(.nfs(export), readOnly: nfs["readOnly"])
        } else if let path = volume["hostPath"] {
            guard let source = path["path"]?.text else { return draft.refuse(path, "`path` is required") }
            if source.hasSuffix("/docker.sock") || source.hasSuffix("/containerd.sock") {
                return draft.say(
                    .changed, path,
                    "the container runtime's socket is not mounted, so programs that use it find no containers")
            }
            if ["DirectoryOrCreate", "FileOrCreate"].contains(path["type"]?.text) {
                draft.say(.changed, path, "the path is not created automatically; create it on the nodes first")
            }
            add(.bind(source))
        } else if volume["emptyDir"] != nil || volume["ephemeral"] != nil || volume.entries.count == 1 {
            add(.emptyDirectory(emptyDirectory(name, volume["emptyDir"], &draft)))
        } else if let expression = mount["subPathExpr"], entry.subPathExpression != nil {
            draft.refuse(
                expression,
                "files are selected during the import, before this environment variable has a value")
        } else {
            give(files(of: volume, name, pod, &draft), at: mount, entry, to: &spec, pod, &draft)
        }
    }

    private static func propagation(of mount: KubeNode, isHostPath: Bool, _ draft: inout KubeDraft) -> MountPropagation?
    {
        guard let node = mount["mountPropagation"], !["", "None"].contains(node.text ?? "") else { return nil }
        let modes: [String: MountPropagation] = ["HostToContainer": .rslave, "Bidirectional": .rshared]
        guard let mode: MountPropagation = modes[node.text ?? ""] else {
            draft.refuse(node, "expected None, HostToContainer or Bidirectional")
            return nil
        }
        if isHostPath { return mode }
        draft.say(.changed, node, "mounts are propagated only for a hostPath")
        return nil
    }

    /// An expression whose variables are all known now becomes a plain subpath.
    /// - Returns: false when it is refused.
    private static func readSubPath(
        of mount: KubeNode, into entry: inout MountSpec, _ spec: ServiceSpec, _ draft: inout KubeDraft
    ) -> Bool {
        let given = [mount["subPath"], mount["subPathExpr"]].compactMap(\.self).filter { $0.text?.isEmpty == false }
        guard let node = given.last, var path = node.text else { return true }
        func refuse(_ message: String) -> Bool {
            draft.refuse(node, message)
            return false
        }
        guard given.count == 1 else { return refuse("use either subPath or subPathExpr, not both") }
        var isLate = false
        if mount["subPathExpr"]?.text == path {
            let late = Array((spec.options?.facts ?? [:]).keys) + spec[.secret].compactMap(\.variable)
            var variables = spec.environment
            for name in late { variables[name] = "$(\(name))" }
            guard let expanded = SubPath.expanded(path, with: variables) else {
                return refuse("refers to an environment variable that is empty or not defined in the container")
            }
            isLate = late.contains { expanded.contains("$(\($0))") }
            if !isLate { path = expanded }
        }
        if let fault = SubPath.fault(path) { return refuse("the subpath \(fault); use a path inside the volume") }
        let names = SubPath.names(path)
        if isLate {
            entry.subPathExpression = path
        } else if !names.isEmpty {
            entry.subPath = names.joined(separator: "/")
        }
        return true
    }

    private static func emptyDirectory(_ name: String, _ node: KubeNode?, _ draft: inout KubeDraft) -> EmptyDirectory {
        var directory = EmptyDirectory(
            name: ObjectName.make(name, most: 63), isInMemory: node?["medium"]?.text == "Memory")
        if let medium = node?["medium"], !["", "Memory"].contains(medium.text) {
            draft.refuse(medium, "unsupported medium; omit it for disk, or use `medium: Memory`")
        }
        guard let limit = node?["sizeLimit"], let bytes = KubeQuantity.whole(limit), bytes > 0 else { return directory }
        if directory.isInMemory {
            directory.sizeBytes = max(4096, bytes)
        } else {
            draft.say(.changed, limit, "the size limit is not enforced on disk; the pod can fill its node's disk")
        }
        return directory
    }

    // MARK: - ConfigMaps, Secrets and the downward API

    private struct Item {
        var path: String
        var kind: FileKind
        var name: String
        /// As the volume says, or the file itself.
        var mode: KubeNode?

        /// As in Kubernetes, root owns the file, and the pod's `fsGroup` may always read it.
        func spec(at target: String, group: UInt32?) -> FileSpec {
            let bits = UInt16(truncatingIfNeeded: mode?.integer ?? 0o644) | (group == nil ? 0 : 0o440)
            var file = FileSpec(name: name, target: target, mode: FileSpec.mode(bits))
            file.owner = "0:\(group ?? 0)"
            return file
        }
    }

    /// The files of a volume. Of two with one path, the later one counts.
    private static func files(
        of volume: KubeNode, _ name: String, _ pod: KubePod, _ draft: inout KubeDraft
    ) -> [Item] {
        var found: [Item] = []
        for part in [volume] + (volume["projected"]?["sources"]?.items ?? []) {
            for (key, kind) in [("configMap", FileKind.config), ("secret", .secret), ("downwardAPI", nil)] {
                guard let source = part[key] else { continue }
                let items = kind.map { files(of: source, $0, pod, &draft) } ?? facts(of: source, name, pod, &draft)
                for var item in items {
                    item.mode = item.mode ?? source["defaultMode"] ?? volume["projected"]?["defaultMode"]
                    if let mode = item.mode, !(0...0o777).contains(mode.integer ?? 0) {
                        draft.refuse(mode, "must be from 0 to 0777 (decimal 511); octal numbers start with 0")
                    }
                    if let fault = SubPath.fault(item.path) {
                        draft.refuse(source, "the path `\(item.path)` \(fault)")
                        continue
                    }
                    item.path = SubPath.names(item.path).joined(separator: "/")
                    found.removeAll { $0.path == item.path }
                    found.append(item)
                }
            }
        }
        return found
    }

    private static func files(
        of source: KubeNode, _ kind: FileKind, _ pod: KubePod, _ draft: inout KubeDraft
    ) -> [Item] {
        guard let name = source["name"]?.text ?? source["secretName"]?.text else {
            draft.refuse(source, "the name of the ConfigMap or Secret is required")
            return []
        }
        let object = draft.source(kind, name, in: pod.namespace)
        guard let wanted = source["items"]?.items else {
            guard let object else {
                draft.missing(source, kind, name)
                return []
            }
            return draft.entries(of: object, source).map { Item(path: $0.key, kind: $0.kind, name: $0.name) }
        }
        return wanted.compactMap { item in
            guard let key = item["key"]?.text, let path = item["path"]?.text else {
                draft.refuse(item, "`\(item["key"] == nil ? "key" : "path")` is required")
                return nil
            }
            if let entry = object?[key] {
                return Item(path: path, kind: entry.kind, name: entry.name, mode: item["mode"])
            }
            guard object?.isInCluster != false, kind == .secret, source["optional"]?.isTrue != true else {
                draft.missing(source, kind, object == nil ? name : "\(name)` with the key `\(key)")
                return nil
            }
            let secret = KubeData.name(.secret, name, key)
            draft.need(.secret, secret, in: pod.namespace, item)
            return Item(path: path, kind: .secret, name: secret, mode: item["mode"])
        }
    }

    /// Files of the downward API become configs, so they can hold only what is the same for all replicas.
    private static func facts(of source: KubeNode, _ volume: String, _ pod: KubePod, _ draft: inout KubeDraft) -> [Item]
    {
        (source["items"]?.items ?? []).compactMap { item in
            guard let path = item["path"]?.text else {
                draft.refuse(item, "`path` is required")
                return nil
            }
            let field = item["fieldRef"]?["fieldPath"]?.text ?? ""
            let pairs = ["metadata.labels": pod.labels, "metadata.annotations": pod.annotations][field]
            let lines = pairs?.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value.debugDescription)" }
            guard let text = lines?.joined(separator: "\n") ?? pod.fact(field) else {
                draft.refuse(
                    item,
                    "downward API files support only the namespace, labels and annotations; use an environment "
                        + "variable instead")
                return nil
            }
            let name = KubeData.name(
                .config, "\(pod.app)-\(ObjectName.make(volume))", ObjectName.make(field, most: 100))
            let file = ProjectPlan.GivenFile(kind: .config, name: name, content: SecretBytes(Array(text.utf8)))
            draft.give([file], in: pod.namespace)
            return Item(path: path, kind: .config, name: name, mode: item["mode"])
        }
    }

    /// - Parameter entry: has the target and the subpath.
    private static func give(
        _ files: [Item], at mount: KubeNode, _ entry: MountSpec, to spec: inout ServiceSpec, _ pod: KubePod,
        _ draft: inout KubeDraft
    ) {
        let part = SubPath.names(entry.subPath ?? "")
        let chosen = files.filter { SubPath.names($0.path).starts(with: part) }
        if chosen.isEmpty, !files.isEmpty, let path = entry.subPath {
            draft.warn(
                mount["subPath"] ?? mount["subPathExpr"] ?? mount,
                "the volume has no `\(path)`, so an empty directory is mounted, as in Kubernetes")
        }
        let isDirectory = !chosen.contains { $0.path == entry.subPath }
        // The directory hides what the image has there, and is read-only.
        if isDirectory {
            spec.mounts.append(
                MountSpec(source: .tmpfs(sizeBytes: nil), target: entry.target, readOnly: true, mode: "755"))
        }
        for file in chosen {
            let names = SubPath.names(entry.target) + SubPath.names(file.path).dropFirst(part.count)
            let target = "/" + names.joined(separator: "/")
            // A file that is mounted by itself covers the one of a directory, whichever comes first.
            let isTaken = FileKind.allCases.contains { spec[$0].contains { $0.target == target } }
            if isTaken, isDirectory { continue }
            for kind in FileKind.allCases { spec[kind].removeAll { $0.target == target } }
            spec[file.kind].append(file.spec(at: target, group: pod.fileGroup))
        }
    }
}
