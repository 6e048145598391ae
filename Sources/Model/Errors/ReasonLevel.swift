// SPDX-License-Identifier: Apache-2.0

extension Reason.Code {
    /// Below it there are nodes that cannot decode a command with this code, and stop at it for good.
    public var level: FeatureLevel {
        switch self {
        case .imageNotFound, .imageInvalid, .platformUnavailable, .registryUnreachable, .registryDenied,
            .digestMismatch, .commandNotFound, .commandNotExecutable, .userNotFound, .startFailed, .exited, .killed,
            .outOfMemory, .crashLoop, .stopped, .replaced, .completed, .addressExhausted, .portInUse, .networkFailed,
            .noNode, .nodeLost, .nodeDown, .nodeCordoned, .nodeDrained, .volumeElsewhere, .constraintUnmet,
            .nodeTainted, .replicasPerNode, .cpuShort, .memoryShort, .volumeFailed, .mountSourceMissing,
            .runtimeUnavailable, .deadlineExceeded, .noSpace, .rolledBack, .waiting, .internal:
            return FeatureLevel.level4
        case .paused, .nameNotFound, .clockApart, .deviceShort, .deviceGone, .deviceLent, .secretUnavailable,
            .secretUnfit:
            return FeatureLevel.level5
        }
    }
}
