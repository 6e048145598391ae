// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import HopsCluster
internal import HopsFiles
internal import HopsModel
internal import Model

/// The services of a store. Each starts from the one that runs, so an operator's changes survive an upgrade.
enum StoreServices {
    /// The name of Valkey's app, volume and password secret.
    static let valkey = "hops-valkey"
    static let replicas = "hops-online"
    static let label = "hops.service"
    /// Where the files of file connectors are mounted.
    private static let fileRoot = "/files"

    static func store(_ current: ServiceSpec?, image: String, options: StoreOptions) throws -> ServiceSpec {
        var spec = server(current, name: ClusterStore.app, kind: "store", image: image, options: options)
        spec.labels[StoreOptions.label] = try Value(encoding: options).json
        spec.command? += ["--store", ClusterStore.directory, "--local-port", "\(ClusterStore.sessionPort)"]
        // For `hops` commands in the container, such as the hooks of a backup.
        spec.environment["HOPS_HOST"] = "http://127.0.0.1:\(ClusterStore.sessionPort)"
        mount(ClusterStore.volume, in: &spec)
        let earlier = try current?.labels[StoreOptions.label].map { try Value(json: $0).decode(StoreOptions.self) }
        if options.fileRoot != earlier?.fileRoot {
            spec.mounts.removeAll { $0.target == fileRoot }
            spec.environment["HOPS_FILE_ROOT"] = options.fileRoot == nil ? nil : fileRoot
            if let source = options.fileRoot {
                // A volume is writable, so that `hivemind cp` can fill it.
                let isPath = source.hasPrefix("/")
                spec.mounts.append(
                    MountSpec(source: isPath ? .bind(source) : .volume(source), target: fileRoot, readOnly: isPath))
            }
        }
        // The server gives running jobs five minutes.
        if current == nil { spec.stopTimeoutMilliseconds = 310_000 }
        return spec
    }

    static func replica(_ current: ServiceSpec?, image: String, options: StoreOptions) -> ServiceSpec {
        var spec = server(current, name: replicas, kind: "store-replica", image: image, options: options)
        spec.command? += ["--read-only", "--host", ClusterStore.url]
        spec.secrets?.removeAll { $0.variable == "HOPS_API_KEY" }
        spec.secrets?.append(FileSpec(name: ClusterStore.readSecret, variable: "HOPS_API_KEY"))
        return spec
    }

    static func valkey(_ current: ServiceSpec?, image: String) -> ServiceSpec {
        var spec = service(current, name: valkey, kind: "valkey", image: image)
        // The password goes in on standard input, because all users of the node can read arguments.
        let script = """
            exec "$(command -v valkey-server || command -v redis-server)" - <<END
            requirepass "$PASSWORD"
            dir \(ClusterStore.directory)
            appendonly yes
            save ""
            END
            """
        (spec.entrypoint, spec.command) = (["sh", "-c", script], [])
        spec.secrets = [FileSpec(name: valkey, variable: "PASSWORD")]
        spec.health = spec.health ?? HealthCheck(.tcp(port: 6379))
        mount(valkey, in: &spec)
        return spec
    }

    /// A secret with a random key. It is written only if the cluster has none of this name.
    static func secret(_ name: String) -> AppFile {
        AppFile(kind: .secret, name: name, data: SecretBytes(Array(Files.randomName().utf8)), shared: true)
    }

    private static func server(
        _ current: ServiceSpec?, name: String, kind: String, image: String, options: StoreOptions
    )
        -> ServiceSpec
    {
        var spec = service(current, name: name, kind: kind, image: image)
        let (keys, directory) = ([ClusterStore.readSecret, ClusterStore.writeSecret], FileSpec.secretsDirectory)
        spec.command = [
            "hops", "serve", "--listen", ":\(ClusterStore.port)", "--read-key-file", "\(directory)/\(keys[0])",
            "--write-key-file", "\(directory)/\(keys[1])",
        ]
        let usesValkey = options.online == .valkey
        let others = (spec.secrets ?? []).filter { !(keys + [valkey]).contains($0.name) }
        spec.secrets = others + (keys + (usesValkey ? [valkey] : [])).map { FileSpec(name: $0) }
        if usesValkey || spec.environment["HOPS_ONLINE_STORE"] == "valkey://\(valkey)" {
            spec.environment["HOPS_ONLINE_STORE"] = usesValkey ? "valkey://\(valkey)" : nil
            spec.environment["HOPS_ONLINE_PASSWORD_FILE"] = usesValkey ? "\(directory)/\(valkey)" : nil
        }
        spec.health =
            spec.health
            ?? HealthCheck(.http(path: "/v1/health", port: ClusterStore.port), timeoutMilliseconds: 10_000, retries: 6)
        return spec
    }

    private static func service(_ current: ServiceSpec?, name: String, kind: String, image: String) -> ServiceSpec {
        var spec = current ?? ServiceSpec(name: name, image: image, noNewPrivileges: true)
        if spec.image != image { (spec.image, spec.imageDigest, spec.imageOwner) = (image, nil, nil) }
        spec.labels[label] = kind
        return spec
    }

    private static func mount(_ volume: String, in spec: inout ServiceSpec) {
        guard !spec.mounts.contains(where: { $0.target == ClusterStore.directory }) else { return }
        spec.mounts.append(MountSpec(source: .volume(volume), target: ClusterStore.directory))
    }
}
