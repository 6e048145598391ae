// SPDX-License-Identifier: Apache-2.0
internal import ByteText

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
                "runtime", "there is no runtime \(Validation.shown(runtime))",
                hint: "use \(names.joined(separator: ", "))")
            return faults
        }
        if let context, !(1...100_000_000).contains(context) {
            refuse("context", "\(context) is no number of tokens", hint: "write it as 8192, or leave it out")
        }
        if let gpus, !(1...Validation.reservedDevicesMax).contains(gpus) {
            refuse("resources", "\(gpus) is no number of GPUs", hint: "leave `gpus` out for none")
        }
        if !(1000...86_400_000).contains(loadMilliseconds) {
            refuse("load_time", "is not within a second to a day", hint: "write it as 30m")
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
                    given[1], "stands beside `\(given[0])`, and a model comes from one place", hint: "keep one"))
        }
        if given.isEmpty, !isCustom {
            let ways = profile.ofWeights == nil ? "`fetch`" : "`weights`, `volume` or `fetch`"
            faults.append(
                ServedModelFault(
                    profile.ofWeights == nil ? "fetch" : "weights", "nothing says which model it is",
                    hint: "say it with \(ways)"))
        }
        if let volumeName {
            let key = weights == nil ? "volume" : "weights"
            if profile.ofWeights == nil {
                faults.append(
                    ServedModelFault(
                        key, "\(profile.title) keeps models in a form of its own",
                        hint: "name one it can `fetch`, or use llama.cpp"))
            } else if let fault = ReplicaVolumes.fault(volumeName) {
                faults.append(ServedModelFault(key, "volume name \(Validation.shown(volumeName)) \(fault)"))
            }
            if profile.needsFile, file == nil {
                faults.append(
                    ServedModelFault(
                        "file", "\(profile.title) wants one file of the weights", hint: "name it: file: model.gguf"))
            }
        }
        if let file {
            let parts = file.splitBytes(at: "/", omittingEmpty: false)
            if volumeName == nil {
                faults.append(
                    ServedModelFault("file", "is one among the weights, and there are none", hint: "leave it out"))
            } else if file.isEmpty || parts.contains(where: { ["", ".", ".."].contains($0) }) {
                faults.append(
                    ServedModelFault(
                        "file", "\(Validation.shown(file)) is no path within the volume", hint: "write it as model.gguf"
                    ))
            }
        }
        if let fetch, fetch.isEmpty || fetch.hasPrefix("-") || fetch.contains(where: \.isWhitespace) {
            faults.append(ServedModelFault("fetch", "\(Validation.shown(fetch)) is no name of a model"))
        }
        if let cache {
            if profile.cachePath == nil || fetch == nil {
                faults.append(
                    ServedModelFault(
                        "cache", "nothing would be kept in it",
                        hint: fetch == nil ? "it goes with `fetch`" : "use `weights` with \(profile.title)"))
            } else if let fault = ReplicaVolumes.fault(cache) {
                faults.append(ServedModelFault("cache", "volume name \(Validation.shown(cache)) \(fault)"))
            } else if replicas > 1, !ReplicaVolumes.isOwn(cache) {
                faults.append(
                    ServedModelFault(
                        "cache", "\(replicas) replicas would write one volume",
                        hint: "give each its own: \(cache)-\(ReplicaVolumes.placeholder)"))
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
                ServedModelFault(key, "is known of \(profile.title)", hint: "leave it out, or use `runtime: custom`")
            }
        }
        var faults: [ServedModelFault] = []
        if image == nil {
            faults.append(ServedModelFault("image", "is missing", hint: "a runtime of your own needs its image"))
        }
        if port.map({ !(1...65535).contains($0) }) ?? true {
            faults.append(
                ServedModelFault(
                    "port", port.map { "\($0) is not in 1...65535" } ?? "is missing", hint: "name the one it listens at"
                ))
        }
        if health.map({ !$0.hasPrefix("/") }) ?? true {
            faults.append(
                ServedModelFault(
                    "health", health.map { "\(Validation.shown($0)) is no path" } ?? "is missing",
                    hint: "name a path that answers with 200 once requests are: /health"))
        }
        if let mount, !mount.hasPrefix("/") {
            faults.append(ServedModelFault("mount", "\(Validation.shown(mount)) is no path from the container's root"))
        }
        return faults
    }
}
