// SPDX-License-Identifier: Apache-2.0
internal import Model

extension ServiceSpec {
    /// Version 0.2.0 did not set the label of `container_name`, and it is not worth a restart of the service.
    func runsWithoutNameLabel(among present: [ServiceSpec]) -> Bool {
        present.contains {
            $0.name == name && $0.aliases == aliases && $0.image == image && $0.labels[Self.containerNameLabel] == nil
        }
    }
}
