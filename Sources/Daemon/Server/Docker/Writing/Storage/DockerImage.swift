// SPDX-License-Identifier: Apache-2.0
package import BaseText
internal import ContainerRuntime
internal import DockerReading
internal import Model

/// An image with all of its names. Its id is the digest of its manifest or index, as in Docker's containerd image store.
package struct DockerImage: Sendable {
    /// Hivemind stores images by name, so one without a tag gets a random tag in this repository.
    static let untagged: String = "localhost/untagged"

    package let id: String
    /// The full name by which it was found, or its first one.
    package var reference: String
    var names: [ImageReference] = []
    /// The names that this node stores for the caller. The others come from containers.
    var stored: [ImageReference] = []
    /// The namespace under which each name is stored. The other names belong to the cluster.
    var owners: [String: String] = [:]
    /// Another node that has it.
    var node: NodeID?
    var storedAt: Timestamp?
    var containers: Int = 0
    var document: JSONValue = [:]

    package var config: JSONValue { document["config"] ?? [:] }

    var labels: [String: String] { config["Labels"]?.textMap ?? [:] }
    var sizeBytes: Int64 { document["size"]?.integer ?? 0 }
    var createdAt: Timestamp {
        document["created"]?.text.flatMap { Timestamp($0) } ?? storedAt ?? Timestamp(milliseconds: 0)
    }
    var tags: [String] {
        names.filter { $0.digest == nil && $0.name != Self.untagged }.map { Self.familiar($0.description) }
    }

    static func newUntaggedName() -> String { "\(untagged):\(DockerID.random().prefix(12))" }

    /// `docker.io/library/nginx:1` becomes `nginx:1`.
    static func familiar(_ name: String) -> String {
        let prefix: String? = ["docker.io/library/", "docker.io/"].first { name.hasPrefix($0) }
        return String(name.dropFirst(prefix?.count ?? 0))
    }

    private var common: [String: JSONValue] {
        let digests: [String] = Set(names.map(\.name)).subtracting([Self.untagged]).map { "\(Self.familiar($0))@\(id)" }
        return [
            "Id": .text(id), "RepoTags": .texts(tags), "RepoDigests": .texts(digests.sorted()),
            "Size": .integer(sizeBytes),
            "VirtualSize": .integer(sizeBytes),
        ]
    }

    var summary: JSONValue {
        var entry: [String: JSONValue] = common
        entry["ParentId"] = ""
        entry["Created"] = .integer(createdAt.milliseconds / 1000)
        entry["SharedSize"] = .integer(-1)
        entry["Labels"] = .texts(labels)
        entry["Containers"] = .number(containers)
        return .object(entry)
    }

    func details(hidesEnvironment: Bool) -> JSONValue {
        var all: [String: JSONValue] = common
        for key in ["Parent", "Comment", "DockerVersion", "Author", "Architecture", "Variant", "Os", "Container"] {
            all[key] = document[key.lowercased()] ?? ""
        }
        var full: [String: JSONValue] = JSONValue.zeros(
            texts: "User WorkingDir Hostname Domainname Image",
            flags: "AttachStdin AttachStdout AttachStderr Tty OpenStdin StdinOnce",
            nulls: "Env Cmd Entrypoint Volumes Labels OnBuild")
        full.merge(config.members) { $1 }
        all["Config"] = hidesEnvironment ? Redaction.config(.object(full)) : .object(full)
        // Compose 1 reads the volumes from here when it recreates a container.
        all["ContainerConfig"] = all["Config"]
        all["Created"] = .time(createdAt)
        all["GraphDriver"] = ["Name": "overlayfs", "Data": [:]]
        all["RootFS"] = ["Type": "layers", "Layers": document["rootfs"]?["diff_ids"] ?? []]
        all["Metadata"] = ["LastTagTime": .time(storedAt)]
        return .object(all)
    }
}
