// SPDX-License-Identifier: Apache-2.0
import Admission
import Expectations
import FeatureAPI
import Foundation
import HTTPAPI
import Model
import Orchestrator
import Raft
import TestSupport
import Testing
import VolumeData

@testable import AppManagement
@testable import Automation
@testable import Backend
@testable import ClusterBackups
@testable import Compliance
@testable import Controllers
@testable import CustomResources
@testable import Databases
@testable import DockerReading
@testable import DockerWriting
@testable import FleetLink
@testable import GitSources
@testable import ModelWeights
@testable import NodeDiscovery
@testable import OIDCLogin
@testable import OIDCPlan
@testable import ResourcePlan
@testable import SecretSources
@testable import StandbyPlan
@testable import Store
@testable import Templates

@Suite struct ReleasedRecordTests {
    private struct Sample: Decodable {
        var kind: String
        var name: String
        var value: String
        var sealed: String?
        /// Stored from level 7 on.
        var namespace: String?
        var owner: String?
    }

    /// Their keys have no namespace. The writer names one with `counted(in:)`.
    private static let countedKinds: Set<String> = ["container-exit", "event", "oidc_session", "oidc_used", "ui_login"]

    /// Reads a record through a type, and returns the item that writes it again. Nil for a record of another type.
    private typealias Rewriter = (RecordID, StateView) throws -> ChangeRecords.Item?

    private func rewriter<Key, Value>(_ type: RecordType<Key, Value>) -> Rewriter {
        { id, view in try type.key(of: id).flatMap { try view.get(type, $0) }.map { try $0.replaced(by: $0.value) } }
    }

    private var rewriters: [Rewriter] {
        [
            rewriter(AdmissionCheck.License.records), rewriter(AdmissionPolicy.records), rewriter(Announcement.records),
            rewriter(AuditCursor.records), rewriter(CommandRecords.records), rewriter(ContainerExit.records),
            rewriter(DeclarationStatus.failures), rewriter(DiscoverySettings.record), rewriter(DiscoveryStatus.records),
            rewriter(DockerNetwork.records), rewriter(DockerVolume.records), rewriter(HelmRecords.keptObjects),
            rewriter(HelmRecords.releases), rewriter(HelmRecords.revisions), rewriter(HubSettings.record),
            rewriter(HubTopModels.record), rewriter(ModelWatcher.statuses), rewriter(InstalledModels.modelTraits),
            rewriter(ResizeFailures.records), rewriter(ResourceRecords.apps), rewriter(ResourceRecords.changes),
            rewriter(ResourceRecords.definitions), rewriter(ResourceRecords.largeChanges),
            rewriter(ResourceRecords.ownership), rewriter(ResourceRecords.resources), rewriter(ResourceRecords.schemas),
            rewriter(ScanRecord.records), rewriter(ScanStore.findings), rewriter(ScannerSettings.record),
            rewriter(SecretSourceView.records), rewriter(ServiceRoles.records), rewriter(SessionLedger.usedTokens),
            rewriter(SourceStore.env), rewriter(SourceStore.previewEnv), rewriter(SourceStore.records),
            rewriter(StandbyRecord.records), rewriter(StoredLink.record), rewriter(StoredSettings.providerRecord),
            rewriter(StoredSettings.ruleRecords), rewriter(StoredState.records), rewriter(TokenRotation.records),
            rewriter(TokenSession.records), rewriter(WeightsUse.records),
            // Level 7.
            rewriter(BackupTestPlan.records), rewriter(ClusterBackupRule.exclusions),
            rewriter(ClusterBackupRule.records),
            rewriter(ClusterBackupStatus.records), rewriter(ReleaseProject.records), rewriter(RestorePart.records),
            rewriter(RestoreRecord.records), rewriter(SecretLinkGrants.records), rewriter(StoredGrant.records),
            rewriter(StoredTarget.records), rewriter(TemplateSource.parts), rewriter(TemplateSource.records),
            rewriter(VolumeOrigin.records),
            // Level 8.
            rewriter(ClusterBackupRule.excludedPaths), rewriter(NodeAddresses.records),
            rewriter(RecoveryConfirmation.records), rewriter(SharedLogins.records), rewriter(UpdateRecord.records),
        ]
    }

    /// A state with the record as its release wrote it. A record without a label gets that of the migration.
    private func upgraded(with sample: Sample, from version: String) throws -> StateMachine {
        var item = ChangeRecords.Item(
            kind: sample.kind, name: sample.name, value: sample.value, sealed: sample.sealed, condition: .none)
        if version != "0.3.0" { item.label = RecordLabel(namespace: sample.namespace, owner: sample.owner) }
        let changes: [Change] = [.changeRecords(ChangeRecords([item])), .raiseLevel(RaiseLevel(level: .newest))]
        let state = try StateMachine(path: nil)
        _ = try state.apply(
            changes.enumerated().map {
                StateMachine.Input(
                    index: UInt64($0 + 1), term: 1, command: Command(at: Timestamp(milliseconds: 1), change: $1))
            })
        return state
    }

    @Test(arguments: [("0.3.0", 42), ("0.4.0", 55), ("0.5.0", 60)])
    func `each record of a release keeps its JSON, and has the namespace and owner that its type declares`(
        version: String, kinds: Int
    ) async throws {
        let file = try Data(contentsOf: URL(filePath: Released.file(version, "records.json")))
        let samples = try JSON.decodeExact([Sample].self, from: file)
        expectEqual(Set(samples.map(\.kind)).count, kinds)
        for sample in samples {
            let id = RecordID(kind: sample.kind, name: sample.name)
            let state = try upgraded(with: sample, from: version)
            let (items, pruning) = try await state.read { view in
                (try rewriters.compactMap { try $0(id, view) }, try view.auditPruning())
            }
            // The state machine writes this kind with SQL, because its version and time are those of an audit entry.
            guard sample.kind != "audit" else {
                #expect(pruning?.count ?? 0 > 0)
                continue
            }
            try #require(items.count == 1, "\(id) needs exactly one type")
            #expect(items[0].id == id && items[0].value == sample.value && items[0].sealed == sample.sealed, "\(id)")
            let namespace = Self.countedKinds.contains(sample.kind) ? sample.namespace : items[0].label?.namespace
            let declared: [QueryCell] = [namespace, items[0].label?.owner].map {
                $0.map { .text($0) } ?? .null
            }
            let migrated = try await state.query("SELECT namespace, owner FROM feature_records").rows
            expectEqual(migrated, [declared], "\(id)")
        }
    }
}
