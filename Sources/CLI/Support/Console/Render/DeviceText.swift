// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Model

extension DeviceView {
    /// `nvidia.com/gpu=0, NVIDIA A100-PCIE-40GB, free`
    package var text: String {
        let owner = task.map { "task \($0)" }
        let state = gone == true ? "missing, but assigned to \(owner ?? "a task")" : owner ?? "free"
        return [name, model, memoryBytes.map { Format.bytes($0) }, state].compactMap(\.self).joined(separator: ", ")
    }
}

extension NodeView {
    /// How many of each kind tasks have, of how many there are: `1/2 nvidia.com/gpu`.
    package var deviceCounts: String {
        let kinds = Dictionary(grouping: (devices ?? []).filter { $0.gone != true }, by: \.kind)
        return kinds.sorted(on: \.key).map { kind, devices in
            "\(devices.count { $0.task != nil })/\(devices.count) \(kind)"
        }.joined(separator: ", ")
    }
}
