// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser
internal import DaemonVerbs

package struct ClusterCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "cluster", abstract: "Create, join and manage a cluster.",
        subcommands: [
            ClusterCreate.self, ClusterInit.self, ClusterJoin.self, ClusterLeave.self, ClusterTokenCommand.self,
            ClusterStatus.self,
            ClusterSet.self, ClusterTransferLeader.self, ClusterBackup.self,
            ClusterRestore.self, ClusterRisks.self, ClusterRecoveryCode.self,
            ClusterRecover.self,
            ClusterUpgrade.self, ClusterDiscoveryCommand.self,
        ])
}

struct ClusterTokenCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "token", abstract: "Manage join tokens.",
        subcommands: [ClusterTokenCreate.self, ClusterTokenList.self, ClusterTokenRotate.self, ClusterTokenRevoke.self])
}

struct ClusterSnapshotCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "snapshot", abstract: "Manage snapshots of the cluster state.",
        subcommands: [ClusterSnapshotSave.self, ClusterSnapshotList.self, ClusterSnapshotRestore.self])
}
