// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// What is accepted while the disk is nearly full. Every kind of change is named, so that a new one is judged, too.
extension Change {
    /// It frees space, ends something, or says that something has ended or is wrong.
    func isRemoval(in state: StateView) throws -> Bool {
        switch self {
        case .deleteApp, .removeApp, .stopApp, .stopTasks, .removeTasks, .endRollout, .endJob, .removeJob, .deleteCron,
            .deleteVolume, .removeVolume, .deleteConfig, .deleteSecret, .removeNode, .removeJoinToken,
            .rotateJoinToken, .removeAPIToken, .removeRegistryLogin, .removeWebRoute, .removeNetworkPolicy,
            .removeExternalService, .removeQuota, .removeNotifyTarget, .removeLogTarget:
            true
        // Tasks on a node that is down end, also where the leader's disk is nearly full.
        case .recordTasks, .setLiveness: true
        // People are told that space is short, and who freed it is recorded.
        case .changeAlerts, .answerAlert, .switchAlertRule, .recordActs: true
        case .recordScalingFault, .recordNodeEvent, .correctTime: true
        case .stageFile: false
        case .importState(let change): if case .abandon = change.step { true } else { false }
        case .changeRecords(let change):
            // The removal of a custom resource also writes an entry for watches.
            change.items.allSatisfy { $0.value == nil }
                || change.items.contains { $0.kind == FeatureRecord.resourceKind && $0.value == nil }
        // A move that rests keeps two copies, and may keep apps from running.
        case .stepVolumeMove: true
        case .changeWeights(let change):
            if case .record(_, _, let phase, _) = change.action { phase.isOver } else { true }
        case .scaleService(let change):
            try state.services(of: change.app).contains {
                $0.name == change.service && change.replicas < $0.replicas
            }
        case .changeService(let change): change.action == .stop
        case .guideRollout(let change): change.step == .take(.abort)
        case .setNode(let change): change.availability == .drained
        case .changeTenantPolicy(let change): if case .remove = change { true } else { false }
        case .setCron(let change): change.paused
        case .putAutoscaler(let change): change.rule == nil
        case .changeServiceSize(let change): change.step == .setRule(rule: nil)
        case .putVolumeBackup(let change): change.rule == nil
        case .recordVolumeBackup(let change): change.end != nil
        case .restoreVolume(let change): change.step == .abandon
        // An old copy can be deleted only after this.
        case .recordOldCopy: true
        // A loss must be known also while a disk is full.
        case .recordVolumeData: true
        case .putBackupPlace(let change): change.forgets == true
        case .renameVolume(let change): change.isDone == true
        case .changeAuthority(let change): if case .drop = change { true } else { false }
        case .initializeCluster, .putNode, .putApp, .restartApp, .startApp, .rollBackApp, .assignTasks, .putVolume,
            .beginVolumeMove, .putWeights, .putVolumeProof, .putConfig, .compareState, .putAuthority, .putJoinToken,
            .admitNode, .changeCertificates, .moveTasks, .putAPIToken, .setCluster, .giveMember, .succeedCluster,
            .raiseLevel, .setNetwork, .putRegistryLogin, .putSecret, .putJob, .startJob, .putCron, .fireCron,
            .putNotifyTarget, .putWebRoute, .putWebCertificate, .setACME, .setWebFronts, .setDomain, .putNetworkPolicy,
            .setNetworkDefault, .changeEgress, .putExternalService, .pauseTasks, .putQuota, .renameApp, .recordDevices,
            .recordNodeKey, .passReleaseCommand, .switchTraffic, .putLogTarget, .reloadTasks:
            false
        }
    }
}
