// SPDX-License-Identifier: Apache-2.0
package import Control
internal import DaemonSupport
internal import Model
package import Replication
package import Store

/// Has the failed certificate orders below the cluster domain retried as soon as its DNS records appear or change.
///
/// The records are often added hours after the domain was set, and by then the pause between two orders is long.
package struct DomainRecordWatcher: Controller {
    package static let name: String = "domain_records"
    private static let interval: Duration = Period.seconds(15)
    /// Limits the retries of one term, because certificate authorities limit failed orders.
    private static let addressesMax: Int = 64

    private let core: CoreOwner
    private let state: StateMachine

    package init(core: CoreOwner, state: StateMachine) {
        self.core = core
        self.state = state
    }

    package func allKeys(in state: StateView) throws -> [WholeCluster] {
        try Self.failingDomain(state) == nil ? [] : [WholeCluster()]
    }

    package func keys(for touched: Touched, in state: StateView) -> [WholeCluster] {
        for case .putWebCertificate(let row) in touched.changes where row.fault != nil { return [WholeCluster()] }
        return []
    }

    /// The addresses that the domain has had.
    package func makeMemory() -> Set<String> { [] }

    package func reconcile(_: WholeCluster, _ seen: inout Set<String>, as leader: Authority) async throws -> NextRun {
        guard let domain = try await state.read({ try Self.failingDomain($0) }) else { return .done }
        // Resolvers remember that a name is missing. A wildcard record also answers for a name that they have not seen.
        let names: [String] = [domain.uiHost, "\(newID().lowercased()).\(domain.name)"]
        let found: [String] = await Thread.value { names.flatMap { HostAddresses.addresses(of: $0).map { "\($0)" } } }
        if !seen.isSuperset(of: found), seen.count < Self.addressesMax {
            try await core.propose(.setDomain(SetDomain()), as: leader, deadline: .seconds(10))
            seen.formUnion(found)
        }
        return .after(Self.interval)
    }

    private static func failingDomain(_ state: StateView) throws -> ClusterDomain? {
        guard let domain = try state.clusterDomain(), try state.acme() != nil else { return nil }
        let failed: [WebCertificateRow] = try state.webCertificates().filter { $0.source == .local && $0.fault != nil }
        return failed.contains { ".\($0.name)".hasSuffix(".\(domain.name)") } ? domain : nil
    }
}
