// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// Finding `device_gone`: a device has disappeared while a task holds it.
enum GoneDevices {
    static func find(_ facts: Facts) throws -> [Finding] {
        try facts.state.goneDevices().map { (held: HeldDevice) -> Finding in
            let node: String = facts.nodeName(held.node)
            let reason = Reason(
                .deviceGone,
                "device \(held.device) has disappeared from node `\(node)` and is not assigned to other tasks",
                hint: "check the device, its driver and /etc/cdi on that node; `hivemind node info \(node)` lists "
                    + "its devices")
            let object: Finding.Object =
                try facts.state.job(held.app) == nil ? .app(held.app, service: held.service) : .init("job", held.app)
            return Finding(
                reason, object, about: "device of task \(held.task)", severity: .warning, affects: [.node(node)])
        }
    }
}
