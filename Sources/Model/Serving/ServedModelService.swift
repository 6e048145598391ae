// SPDX-License-Identifier: Apache-2.0

extension ServedModelDefinition {
    /// The service that runs it. Worth something only where the definition has no faults.
    /// - Throws: what JSON cannot hold, and a runtime that does not exist.
    public func service() throws -> ServiceSpec {
        guard let profile else { throw Problem(.invalidSpec, "unknown runtime \(Validation.shown(runtime))") }
        let model = volumeName == nil ? fetch ?? "" : profile.weightsPath + (file.map { "/\($0)" } ?? "")
        func filled(_ word: String) -> String {
            // In this order: the same definition is the same command.
            let values = [
                ("{name}", name), ("{port}", "\(profile.port)"), ("{context}", context.map(String.init) ?? ""),
                ("{model}", model),
            ]
            return values.reduce(word) { $0.replacing($1.0, with: $1.1) }
        }
        let source = volumeName != nil ? profile.ofWeights : fetch != nil ? profile.ofFetch : nil
        let words = (source ?? []) + profile.arguments + (context == nil ? [] : profile.ofContext)
        var command = words.map(filled)
        var variables: [String: String] = [:]
        // Rounded down: a thread without a whole CPU slows down all the others.
        let threads: Int? = cpuMillis.map { max(1, $0 / 1000) }
        for (setting, count) in [(profile.threads, threads), (profile.gpus, gpuCount > 1 ? gpuCount : nil)] {
            guard let setting, let count, !overrides(setting) else { continue }
            if let option = setting.option {
                command += [option, "\(count)"]
            } else if let variable = setting.variable {
                variables[variable] = "\(count)"
            }
        }
        command += arguments
        if let variable = profile.contextVariable, let context { variables[variable] = "\(context)" }
        variables.merge(environment) { $1 }
        // Also where it is the app's name: that may change while the runtime goes by the one it was started with.
        let label = ServedModelLabel(
            runtime: runtime, port: profile.port, called: profile.called.map(filled) ?? name, volume: volumeName,
            file: file, fetch: fetch, context: context)

        var mounts: [MountSpec] = []
        if let volumeName {
            mounts.append(MountSpec(source: .volume(volumeName), target: profile.weightsPath, readOnly: true))
        }
        if let cache, let path = profile.cachePath { mounts.append(MountSpec(source: .volume(cache), target: path)) }
        let options = ContainerOptions(
            shmSize: profile.sharedMemoryBytes, devices: devices.isEmpty ? nil : devices.map { DeviceSpec(source: $0) })
        let files = secrets.sorted { $0.key < $1.key }.map { FileSpec(name: $0.value, variable: $0.key) }
        let reserved = gpus.map { [DeviceReservation(kind: DeviceReservation.gpuKind, count: $0)] }
        return ServiceSpec(
            name: name, image: image ?? profile.image(for: devices + (reserved ?? []).map(\.kind)), replicas: replicas,
            entrypoint: profile.entrypoint, command: command.isEmpty ? nil : command, environment: variables,
            labels: [ServedModelLabel.key: try label.text()], mounts: mounts,
            // What a model needs it needs all the time: its node must have it left.
            resources: Resources(
                cpuMillis: cpuMillis, memoryBytes: memoryBytes, reservedMemoryBytes: memoryBytes,
                reservedDevices: reserved),
            // An answer takes its time.
            stopTimeoutMilliseconds: 30_000,
            health: HealthCheck(
                .http(path: profile.health, port: profile.port), intervalMilliseconds: 5_000,
                timeoutMilliseconds: 10_000, retries: 6, startPeriodMilliseconds: loadMilliseconds),
            secrets: files.isEmpty ? nil : files, options: options.isEmpty ? nil : options,
            update: order.map { UpdateRules(order: $0) })
    }

    /// Zero where only the node knows the number, as with `nvidia.com/gpu=all`.
    private var gpuCount: Int {
        if let gpus { return gpus }
        let named = Set(devices.filter { $0.hasPrefix("nvidia.com/gpu=") || $0.hasPrefix("amd.com/gpu=") })
        return named.contains { $0.hasSuffix("=all") } ? 0 : named.count
    }

    private func overrides(_ setting: ServedModelRuntime.Count) -> Bool {
        // vLLM and llama.cpp also accept underscores in options.
        let options: [String] = arguments.map { String($0.prefix { $0 != "=" }.map { $0 == "_" ? "-" : $0 }) }
        let names: [String] = [setting.option, setting.variable].compactMap { $0 } + setting.overrides
        return names.contains { options.contains($0) || environment[$0] != nil || secrets[$0] != nil }
    }
}

extension ServedModelRuntime {
    /// The one made for the devices, where there is one.
    func image(for devices: [String]) -> String {
        deviceImages.sorted { $0.key < $1.key }.first { image in devices.contains { $0.hasPrefix(image.key) } }?.value
            ?? image
    }
}
