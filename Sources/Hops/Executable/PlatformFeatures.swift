// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import HopsCluster
internal import HopsModel
internal import HopsPlatform
internal import HopsPlatformCommands
internal import HopsServer
internal import HopsStorage
internal import HopsStoreCommands
internal import HopsTerminal

extension AllFeatures: PlatformFeatures, GapCheck {
    static var probes: [ServiceKind: ServiceProbe] { serviceProbes }
    static var root: any ParsableCommand.Type { RootCommand.self }
    static var operations: [OperationInfo] {
        allHandlers.map(\.info) + StoreServer.ownOperations + [ServerOperations.records.info]
    }

    static func checkGaps(_ global: GlobalOptions) throws { try printGaps(of: Self.self, global) }
}
