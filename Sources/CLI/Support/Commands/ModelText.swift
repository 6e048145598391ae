// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import APIModel
package import Console
package import Model

/// Installed models as people read them.
package enum ModelText {
    package static func state(_ view: WeightsView) -> Cell {
        if view.isReady { return Cell("ready", .good) }
        if !view.isUnderWay { return Cell("failed", .bad) }
        if let volume = view.volumes.first(where: { $0.reason?.code == .nodeDown }) {
            return Cell("stalled: node \(volume.node) is down", .bad)
        }
        if view.volumes.contains(where: { $0.reason?.code == .waiting }) { return Cell("waiting to retry", .busy) }
        return Cell("in progress", .busy)
    }

    /// - Parameter time: of an answer that a silent hub gave before.
    package static func note(_ time: Timestamp?, _ output: Output) {
        guard let age = Format.age(time, now: output.terminal.now()) else { return }
        output.note("note: the model hub is not responding; showing its response from \(age) ago")
    }

    package static func volumes(_ view: WeightsView) -> Table {
        Table(
            ["VOLUME", "NODE", "STATE", "USED BY", "NOTE"],
            view.volumes.map { volume in
                let phase = volume.phase
                return [
                    Cell(volume.volume), Cell(volume.node),
                    Cell(phase.rawValue, phase == .ready ? .good : phase == .failed ? .bad : .busy),
                    Cell(volume.usedBy.joined(separator: ", ")),
                    Cell(volume.reason?.message ?? (phase.isOver ? nil : progress(volume, of: view.sizeBytes))),
                ]
            })
    }

    package static func files(_ files: [WeightsFile]) -> Table {
        Table(
            ["FILE", .right("SIZE"), .wide("DIGEST")],
            files.map { [Cell($0.path), Cell(Format.bytes($0.sizeBytes)), Cell($0.digest)] })
    }

    /// `1.2 of 3 GiB, 45 MiB/s`
    package static func progress(_ volume: WeightsVolumeView, of size: Int64) -> String? {
        guard let bytes = volume.receivedBytes else { return nil }
        let speed = volume.bytesPerSecond.flatMap { $0 > 0 ? ", \(Format.bytes($0))/s" : nil } ?? ""
        return Format.share(min(max(0, bytes), size), of: size) + speed
    }

    /// What to do with it now.
    package static func next(_ view: WeightsView) -> String {
        guard view.isReady else {
            return view.isUnderWay ? "model ls" : "model install \(view.model) --name \(view.name)"
        }
        return view.users.first.map { "app info \($0)" } ?? serve(view)
    }

    /// One volume for all replicas, and not one for each.
    package static func isShared(_ view: WeightsView) -> Bool {
        view.volumes.map(\.volume) == HubModelName.volumes(of: view.name, count: 1)
    }

    /// `llama.cpp on the CPU: the reason`
    package static func summary(_ proposal: RuntimeProposal) -> String {
        let place: String = proposal.gpus == 0 ? "the CPU" : plural(proposal.gpus, "GPU")
        return "\(proposal.runtime) on \(place): \(proposal.reason)".printable
    }

    /// Prints a definition with these weights, for the runtime that reads them.
    package static func serve(_ view: WeightsView) -> String {
        let weights = isShared(view) ? view.name : "'\(view.name)-\(ReplicaVolumes.placeholder)'"
        // `model init` prints the daemon's proposal. There is none without a node that accepts tasks.
        if view.proposal != nil { return "model init --weights \(weights) > \(view.name).yaml" }
        // Names of files are the hub's: none that a shell would understand otherwise is suggested.
        let file = ggufFiles(view).first { path in
            !path.hasPrefix("-")
                && path.allSatisfy { $0.isASCIIAlphanumeric(or: "-_./") }
        }
        // No runtime that we know reads ONNX.
        let paths = view.files?.map(\.path) ?? []
        let hasONNX = paths.contains { $0.hasSuffix(".onnx") }
        let hasOthers = paths.contains { $0.hasSuffix(".safetensors") || $0.hasSuffix(".bin") }
        let runtime = hasONNX && !hasOthers ? ServedModelRuntime.custom : "vllm"
        return "model init --weights \(weights) \(file.map { "--file \($0)" } ?? "--runtime \(runtime)") > chat.yaml"
    }

    /// Those that llama.cpp can be given as its model: a projector only goes with one.
    package static func ggufFiles(_ view: WeightsView) -> [String] {
        let paths: [String] = view.files?.map(\.path) ?? []
        return paths.filter { $0.hasSuffix(".gguf") && !$0.contains("mmproj") }
    }
}
