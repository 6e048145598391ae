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
    /// Health checks in a service's own protocol, for `hops status`. Other kinds get `standardProbe`.
    static let probes: [ServiceKind: ServiceProbe] = [
        .airflow: probeAirflow,
        .consul: probeConsul,
        .hdfs: probeHDFS,
        .kafka: probeKafka,
        .registry: probeRegistry,
        .rondb: probeMySQL,
    ]
    static var root: any ParsableCommand.Type { RootCommand.self }
    static var operations: [OperationInfo] {
        allHandlers.map(\.info) + StoreServer.ownOperations + [ServerOperations.records.info]
    }

    static func checkGaps(_ global: GlobalOptions) throws { try printGaps(of: Self.self, global) }
}
