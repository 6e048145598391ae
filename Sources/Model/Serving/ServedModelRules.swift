// SPDX-License-Identifier: Apache-2.0
internal import BaseText

extension ServedModelDefinition {
    /// All that it has wrong by itself; what only a cluster knows is not judged here.
    public var faults: [ServedModelFault] {
        var faults: [ServedModelFault] = []
        func check(_ key: String, _ rule: () throws(Problem) -> Void) {
            do throws(Problem) { try rule() } catch {
                faults.append(ServedModelFault(key, error.detail, hint: error.hint))
            }
        }
        func refuse(_ key: String, _ message: String, hint: String? = nil) {
            faults.append(ServedModelFault(key, message, hint: hint))
        }
        check("name") { () throws(Problem) in try Validation.name(name, kind: "model") }
        check("replicas") { () throws(Problem) in try Validation.replicas(replicas) }
        guard let profile else {
            let names = ServedModelRuntime.all.map(\.name) + [ServedModelRuntime.custom]
            refuse(
                "runtime", "unknown runtime \(Validation.shown(runtime))",
                hint: "use one of \(names.joined(separator: ", "))")
            return faults
        }
        if let context, !(1...100_000_000).contains(context) {
            refuse(
                "context", "\(context) is not a valid number of tokens", hint: "use a number such as 8192, or omit it")
        }
        if let gpus, !(1...Validation.reservedDevicesMax).contains(gpus) {
            refuse("resources", "\(gpus) is not a valid number of GPUs", hint: "omit `gpus` to use no GPU")
        }
        if !(1000...86_400_000).contains(loadMilliseconds) {
            refuse("load_time", "is not between 1 second and 1 day", hint: "use a duration such as 30m")
        }
        faults += sourceFaults(profile) + ownFaults(profile)
        return faults
    }

    private func sourceFaults(_ profile: ServedModelRuntime) -> [ServedModelFault] {
        var faults: [ServedModelFault] = []
        let given = [("weights", weights), ("volume", volume), ("fetch", fetch)].filter { $0.1 != nil }.map(\.0)
        let isCustom = runtime == ServedModelRuntime.custom
        if given.count > 1 {
            faults.append(
                ServedModelFault(
                    given[1], "cannot be combined with `\(given[0])`: a model has only one source",
                    hint: "remove one of the two"))
        }
        if given.isEmpty, !isCustom {
            let ways = profile.ofWeights == nil ? "`fetch`" : "`weights`, `volume` or `fetch`"
            faults.append(
                ServedModelFault(
                    profile.ofWeights == nil ? "fetch" : "weights", "no model is specified",
                    hint: "specify the model with \(ways)"))
        }
        if let volumeName {
            let key = weights == nil ? "volume" : "weights"
            if profile.ofWeights == nil {
                faults.append(
                    ServedModelFault(
                        key, "\(profile.title) can only load models in its own format",
                        hint: "specify a model with `fetch`, or use llama.cpp"))
            } else if let fault = ReplicaVolumes.fault(volumeName) {
                faults.append(ServedModelFault(key, "volume name \(Validation.shown(volumeName)) \(fault)"))
            }
            if profile.needsFile, file == nil {
                faults.append(
                    ServedModelFault(
                        "file", "\(profile.title) needs the name of one weights file",
                        hint: "specify it, as in `file: model.gguf`"))
            }
        }
        if let file {
            let parts = file.splitBytes(at: "/", omittingEmpty: false)
            if volumeName == nil {
                faults.append(
                    ServedModelFault("file", "requires `weights` or `volume`", hint: "remove `file`"))
            } else if file.isEmpty || parts.contains(where: { ["", ".", ".."].contains($0) }) {
                faults.append(
                    ServedModelFault(
                        "file", "\(Validation.shown(file)) is not a path inside the volume",
                        hint: "use a relative path such as model.gguf"
                    ))
            }
        }
        if let fetch, fetch.isEmpty || fetch.hasPrefix("-") || fetch.contains(where: \.isWhitespace) {
            faults.append(ServedModelFault("fetch", "\(Validation.shown(fetch)) is not a valid model name"))
        }
        if let cache {
            if profile.cachePath == nil || fetch == nil {
                faults.append(
                    ServedModelFault(
                        "cache", "the cache would not be used",
                        hint: fetch == nil ? "use it together with `fetch`" : "use `weights` with \(profile.title)"))
            } else if let fault = ReplicaVolumes.fault(cache) {
                faults.append(ServedModelFault("cache", "volume name \(Validation.shown(cache)) \(fault)"))
            } else if replicas > 1, !ReplicaVolumes.isOwn(cache) {
                faults.append(
                    ServedModelFault(
                        "cache", "\(replicas) replicas would write to the same volume",
                        hint: "give each replica its own volume: \(cache)-\(ReplicaVolumes.placeholder)"))
            }
        }
        return faults
    }

    /// What belongs to `custom` alone, or is missing there.
    private func ownFaults(_ profile: ServedModelRuntime) -> [ServedModelFault] {
        guard runtime == ServedModelRuntime.custom else {
            let own = [
                ("command", command != nil), ("port", port != nil), ("health", health != nil), ("mount", mount != nil),
                ("called", called != nil),
            ]
            return own.filter(\.1).map { key, _ in
                ServedModelFault(
                    key, "is predefined for \(profile.title) and cannot be set",
                    hint: "remove it, or use `runtime: custom`")
            }
        }
        var faults: [ServedModelFault] = []
        if image == nil {
            faults.append(ServedModelFault("image", "is missing", hint: "specify the image of the custom runtime"))
        }
        if port.map({ !(1...65535).contains($0) }) ?? true {
            faults.append(
                ServedModelFault(
                    "port", port.map { "\($0) is not between 1 and 65535" } ?? "is missing",
                    hint: "specify the port that the runtime listens on"
                ))
        }
        if health.map({ !$0.hasPrefix("/") }) ?? true {
            faults.append(
                ServedModelFault(
                    "health", health.map { "\(Validation.shown($0)) is not an absolute path" } ?? "is missing",
                    hint: "specify a path that returns 200 when the model is ready, such as /health"))
        }
        if let mount, !mount.hasPrefix("/") {
            faults.append(ServedModelFault("mount", "\(Validation.shown(mount)) is not an absolute path"))
        }
        return faults
    }
}
