// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Compose
internal import Idioms

/// A container of the old server, as `docker inspect` prints it.
struct DockerContainer: Sendable {
    /// A volume, or a path of the server.
    struct Source: Hashable, Sendable {
        let name: String
        var isPath: Bool { name.hasPrefix("/") }
    }

    struct Mount: Sendable {
        let source: Source
        let target: String
        let isWritable: Bool
    }

    let json: JSONValue

    func text(_ path: String...) -> String { json.member(path).text ?? "" }
    func label(_ key: String) -> String { text("Config", "Labels", "com.docker.compose.\(key)") }

    var id: String { text("Id") }
    var name: String { String(text("Name").dropFirst()) }
    var project: String { label("project") }
    var service: String { label("service") }
    var isOneOff: Bool { label("oneoff") == "True" }
    var isRunning: Bool { json.member(["State", "Running"]) == true }
    var startedAt: String { text("State", "StartedAt") }
    var networks: [String] { json.member(["NetworkSettings", "Networks"]).members.map(\.key) }

    var restartPolicy: String {
        let policy: String = text("HostConfig", "RestartPolicy", "Name")
        let count: Int64 = json.member(["HostConfig", "RestartPolicy", "MaximumRetryCount"]).integer ?? 0
        return policy.isEmpty ? "no" : count > 0 ? "\(policy):\(count)" : policy
    }

    func words(_ key: String) -> [String] { (json.member(["Config", key]).array ?? []).compactMap(\.text) }

    var environment: [String: String] { words("Env").variables }

    var mounts: [Mount] {
        (json["Mounts"]?.array ?? []).compactMap { mount in
            let kind: String? = mount["Type"]?.text
            guard kind == "bind" || kind == "volume", let source = mount[kind == "bind" ? "Source" : "Name"]?.text
            else { return nil }
            return Mount(
                source: Source(name: kind == "bind" ? PathText.clean(source) : source),
                target: PathText.clean(mount["Destination"]?.text ?? ""), isWritable: mount["RW"] == true)
        }.sorted(on: \.target)
    }

    /// The published ports; `port` is as in `80/tcp`, and the other texts may be empty.
    var ports: [(address: String, published: String, port: String)] {
        json.member(["HostConfig", "PortBindings"]).members.flatMap { port, bindings in
            (bindings.array ?? []).map { ($0["HostIp"]?.text ?? "", $0["HostPort"]?.text ?? "", port) }
        }
    }
}

extension JSONValue {
    /// Those of an object, sorted by key.
    var members: [(key: String, value: JSONValue)] {
        if case .object(let members) = self { members.sorted(on: \.key) } else { [] }
    }
}

extension [String] {
    /// The values of lines such as `NAME=VALUE`.
    var variables: [String: String] {
        let pairs: [[Substring.UTF8View]] = map {
            $0.utf8.parts(between: 61, maxSplits: 1)
        }
        return Dictionary(pairs.filter { $0.count == 2 }.map { (String(Substring($0[0])), String(Substring($0[1]))) }) {
            $1
        }
    }
}

extension String {
    /// Whether this path is the directory or is below it.
    func isInside(_ directory: String) -> Bool { directory == "/" || "\(self)/".hasBytePrefix("\(directory)/") }

    /// The rest of a path that `isInside` the directory.
    func below(_ directory: String) -> String {
        String(Substring(utf8.dropFirst(directory.utf8.count).drop { $0 == 47 }))
    }
}
