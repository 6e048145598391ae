// SPDX-License-Identifier: Apache-2.0

extension ServiceSpec {
    /// Below it there are nodes that would drop a part of this in silence, so that their state would differ from then on.
    /// Every field that a release added is named here.
    public var level: FeatureLevel {
        let isNewToOthers: Bool = beforeRelease != nil || balance != nil
        let needsFifth =
            health != nil || attach != nil || noNewPrivileges != nil || mounts.contains { $0.mode != nil }
            || ports.contains { $0.hostAddress != nil } || hasReplicaVolumes
            || secrets != nil || configs != nil || options != nil || aliases != nil || dependsOn != nil
            || networks != nil || confined != nil || update != nil || rollback != nil || identity != nil
            || resources.reservedDevices != nil || isNewToOthers
        return needsFifth || reloadSignal != nil ? .level5 : .first
    }
}
