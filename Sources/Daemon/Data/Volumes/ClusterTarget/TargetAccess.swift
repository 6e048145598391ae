// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Raft
package import Replication
package import Secrets
internal import Store

/// Opens one repository in the target of the cluster's backups: that of a namespace's volumes, or that of a database.
/// It must not leave the daemon, because its credentials reach the whole target.
package struct TargetAccess: Codable, Sendable {
    package var connection: TargetConnection
    /// Below the target.
    package var path: String
    /// Restic's password, or pgBackRest's cipher passphrase.
    package var password: Secret
    /// False for the source of a restore.
    package var isWritable: Bool

    package init(connection: TargetConnection, path: String, password: Secret, isWritable: Bool) {
        (self.connection, self.path, self.password, self.isWritable) = (connection, path, password, isWritable)
    }

    func repository() throws(Problem) -> ResticRepository {
        var repository: ResticRepository = try connection.repository(path, password: password)
        // A cluster that died may have left a lock.
        repository.locksToRead = isWritable
        // A cache would keep a damaged object after the target has been repaired.
        repository.usesCache = isWritable
        return repository
    }
}

/// Asks a voter, because only voters can decrypt the keys of a target.
package enum TargetCall: NodeCall {
    case openBackupTarget(place: String, namespace: String, toWrite: Bool)

    package struct Answer: Codable, Sendable {
        var access: TargetAccess?
    }

    package static func register(with calls: NodeCalls) {
        let (state, files) = (calls.state, calls.files)
        calls.register(Self.self) { call, member in
            guard case .openBackupTarget(let place, let namespace, let toWrite) = call else { return Answer() }
            let record = try await state.read { view in
                guard let node = try view.currentNode(member),
                    try view.isBackupCredential(
                        ObjectKey(namespace: namespace, name: BucketAccess.ofCluster.credentials), on: node.id)
                        || view.livingTasks(node: node.id).contains(where: { $0.app.namespace == namespace })
                else { throw Problem(.forbidden, "Raft member \(member) has no data of namespace `\(namespace)`") }
                return try view.target(with: place, for: namespace, toWrite: toWrite)
            }
            return Answer(access: try TargetAccess(place, namespace, record, files))
        }
    }
}

extension ClusterSeal {
    /// Resolves `BucketAccess.ofCluster`.
    /// - Parameters:
    ///   - place: from `ClusterTarget.volumesPlace` or `databasePlace`.
    ///   - namespace: of the volume or database that uses the place.
    ///   - toWrite: also checks at the target that this cluster still owns it. Pass true to delete.
    package func openTarget(_ place: String, for namespace: String, toWrite: Bool) async throws -> TargetAccess {
        let access: TargetAccess = try await decrypt(place, namespace, toWrite)
        if toWrite { try await access.connection.requireOwner(try await state.read { try $0.meta().clusterID }) }
        return access
    }

    private func decrypt(_ place: String, _ namespace: String, _ toWrite: Bool) async throws -> TargetAccess {
        // This node or the voter may apply a new target or a restore a moment after the leader.
        let end: ContinuousClock.Instant = .now + .seconds(3)
        while true {
            do {
                let record = try await state.read { try $0.target(with: place, for: namespace, toWrite: toWrite) }
                return try await open(
                    TargetCall.openBackupTarget(place: place, namespace: namespace, toWrite: toWrite),
                    result: \.access, here: { try TargetAccess(place, namespace, record, files) })
            } catch  where ContinuousClock.now < end {
                try await Task.sleep(for: .milliseconds(200))
            } catch let fault as Fault {
                throw Problem(
                    .busy, "no node with the cluster key can decrypt the keys of `\(place)`\(fault.text)",
                    hint: "run `hivemind node ls` to check that the voters are reachable")
            }
        }
    }
}

extension TargetAccess {
    fileprivate init(
        _ place: String, _ namespace: String, _ record: StoredRecord<String, StoredTarget>, _ files: ClusterFiles
    ) throws {
        guard let key = files.clusterKey(), let path = record.value.path(of: place, for: namespace) else {
            throw Problem(.conflict, "this node does not have the cluster key")
        }
        let keys: TargetKeys = try TargetKeys(sealed: record.sealed, key: key)
        self.init(
            connection: TargetConnection(
                record.value.target, credentials: keys.credentials, secret: record.value.secret),
            path: path, password: keys.password(of: path), isWritable: record.value.readers == nil)
    }
}

extension StateView {
    fileprivate func target(with place: String, for namespace: String, toWrite: Bool) throws
        -> StoredRecord<String, StoredTarget>
    {
        let all = try list(StoredTarget.records).filter { $0.value.path(of: place, for: namespace) != nil }
        // The source of a running restore has the newest credentials.
        let source = toWrite ? nil : all.first { $0.value.readers != nil }
        guard let record = source ?? all.first(where: { $0.value.readers == nil }) else {
            throw Problem(
                .forbidden, "the cluster's keys do not open `\(place)` for namespace `\(namespace)`",
                hint: "run `hivemind cluster backup ls` to see the cluster's backup target")
        }
        return record
    }
}
