// SPDX-License-Identifier: Apache-2.0
package import Backend
internal import ClusterAdmin
internal import ClusterMembership
internal import DaemonSupport
internal import FeatureAPI
internal import Logging
internal import Model
package import Replication
internal import Store

/// Applies the discovery settings on this node: it answers mDNS, and takes its labels from the metadata service.
package actor DiscoveryService: NodeLoop {
    private let backend: NodeBackend
    private var responder: MDNSResponder?
    private var status: DiscoveryStatus = DiscoveryStatus()
    private var source: MetadataSource?
    private var nextRead: ContinuousClock.Instant = ContinuousClock.now
    private var failures: Int = 0

    package init(backend: NodeBackend) { self.backend = backend }

    package nonisolated var pace: Pace { .state(every: .seconds(2), backend.core.proposals) }
    package nonisolated var duty: StaticString? { "node discovery" }

    package nonisolated func report(_ error: any Error) {
        backend.log.debug("cannot apply the discovery settings", metadata: ["error": "\(failureText(error))"])
    }

    package func finish() async { responder?.stop() }

    package func round() async throws -> Wake {
        let settings = try await backend.state.read { try $0.get(DiscoverySettings.record) }
        guard let settings else { return .onWrite }
        try await apply(settings)
        return .onTimer
    }

    private func apply(_ settings: StoredRecord<NoKey, DiscoverySettings>) async throws {
        let id: NodeID = backend.identity.id
        let isRemoved: Bool = backend.membership.isRemoved()
        await answerMDNS(settings.value.mdns && !isRemoved)
        guard !isRemoved else { return }
        await readMetadata(settings.value.metadata(of: id), isChanged: settings.version != status.version)
        status.version = settings.version

        let (node, stored): (NodeRow?, DiscoveryStatus?) = try await backend.state.read {
            (try $0.node(id), try $0.get(DiscoveryStatus.records, id)?.value)
        }
        guard let node else { return }
        status.owned = stored?.owned ?? [:]
        let labels: [String: String] = status.claim(from: node.labels)
        if !labels.isEmpty {
            _ = try await Nodes(backend).patchNode(id.raw, NodePatch(labels: labels))
            backend.log.info("set node labels from the metadata service", metadata: ["labels": "\(labels)"])
        }
        guard status != stored else { return }
        // An old record has no owner, so it outlives its node.
        let stale: [ChangeRecords.Item] = try await backend.state.read { view in
            let removed: Set<NodeID> = Set(try view.removedNodes().map(\.id))
            return try view.keys(DiscoveryStatus.records).filter(removed.contains).prefix(50)
                .map { DiscoveryStatus.records.delete($0) }
        }
        let own: ChangeRecords.Item = try DiscoveryStatus.records.put(id, status)
        try await backend.write(.records(stale + [own]))
    }

    private func answerMDNS(_ isWanted: Bool) async {
        if !isWanted || responder?.fault != nil {
            responder?.stop()
            responder = nil
        }
        var fault: String?
        if isWanted, responder == nil {
            if let api = backend.membership.cluster?.api, let host = backend.membership.endpoint?.local.first {
                let identity: NodeIdentity = backend.identity
                let records: MDNSRecords = MDNSRecords(
                    node: identity.name, id: identity.id.raw, cluster: identity.clusterID,
                    api: LookupSocket.Address(host: host, port: UInt16(clamping: api.port)))
                let started: MDNSResponder = MDNSResponder()
                await started.start(records, on: host)
                responder = started
                fault = started.fault
            } else {
                fault = "no machine can join this node before `hivemind cluster init`"
            }
        }
        if let fault, fault != status.mdnsError {
            backend.log.warning("cannot answer mDNS", metadata: ["error": "\(fault)"])
        }
        status.mdnsError = fault
        status.answersMdns = isWanted && fault == nil
    }

    /// Reads the service every hour. After a failure the labels stay, and the pause grows to five minutes.
    private func readMetadata(_ wanted: MetadataSource?, isChanged: Bool) async {
        if wanted != source {
            source = wanted
            status.reported = [:]
            status.metadataError = nil
        }
        guard let source, isChanged || ContinuousClock.now >= nextRead else { return }
        do {
            status.reported = try await MetadataReader(source).labels()
            status.metadataError = nil
            failures = 0
        } catch {
            guard !Task.isCancelled else { return }
            if status.metadataError == nil {
                backend.log.warning("cannot read the zone and region", metadata: ["error": "\(failureText(error))"])
            }
            status.metadataError = failureText(error)
            failures = min(failures + 1, 8)
        }
        nextRead = ContinuousClock.now + Duration.seconds(failures == 0 ? 3_600 : min(300, 2 << failures))
    }
}
