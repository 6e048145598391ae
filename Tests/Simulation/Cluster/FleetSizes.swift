// SPDX-License-Identifier: Apache-2.0

internal import Model
internal import Store
internal import TestSupport

// Vertical autoscaling changes reservations while tasks are placed, deployed and moved.
extension Fleet {
    func resizeAService() throws {
        guard random.oneIn(4) else { return }
        let services: [ServiceRow] = try state.read { try $0.services() }.filter {
            !$0.removed && $0.spec.resources.reservedMemoryBytes != nil && $0.spec.mounts.isEmpty && !$0.spec.isGlobal
        }
        guard let service = services.randomElement(using: &random) else { return }
        var size: Resources = service.spec.resources
        // Some sizes fit on no node, and must be rejected.
        let isHuge: Bool = random.oneIn(5) && check.hasRunningTasks(of: service)
        size.reservedMemoryBytes = isHuge ? 1 << 45 : Int64.random(in: 16...256, using: &random) << 20
        let resize: ChangeServiceSize.Resize = .init(
            rule: "{}", from: service.spec.resources, to: size, replacesTasks: !isHuge && random.oneIn(8), reason: "")
        for step in [ChangeServiceSize.Step.setRule(rule: "{}"), .resize(resize: resize)] {
            propose(.changeServiceSize(ChangeServiceSize(app: service.app, service: service.name, step: step)))
        }
    }
}
