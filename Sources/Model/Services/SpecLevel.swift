// SPDX-License-Identifier: Apache-2.0

extension ServiceSpec {
    /// Below it there are nodes that would drop a part of this in silence, so that their state would differ from then on.
    /// Every field that this release adds is named here.
    public var level: FeatureLevel {
        if !storesLogs || otherContainers.contains(where: { !$0.spec.storesLogs }) { return .level9 }
        if automation?.backups?.contains(where: { $0.rule.level == .level9 }) == true { return .level9 }
        if containers.contains(where: { $0.options?.nonRoot != nil }) { return .level9 }
        if routes?.contains(where: \.needsLevel9) == true { return .level9 }
        return .previous
    }
}
