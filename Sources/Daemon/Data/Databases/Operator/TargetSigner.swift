// SPDX-License-Identifier: Apache-2.0
internal import AWSSigning
internal import Backend
internal import DaemonSupport
internal import DatabasePlan
internal import FeatureAPI
internal import Model
internal import Store
internal import VolumeData

/// Lets a replica use its database's directory in the cluster's target, without giving it the keys of that target.
struct TargetSigner: Sendable {
    struct Question: Codable, Sendable {
        var url: String
        /// Nil asks for the endpoint and the password of the repository.
        var request: TargetRequest?
    }

    struct Answer: Codable, Sendable {
        var endpoint: String?
        var region: String?
        var password: String?
        /// Pairs of a name and a value.
        var headers: [[String]]?
    }

    let backend: NodeBackend

    func answer(_ question: Question, of id: TaskID) async throws -> Answer {
        let (namespace, mayWrite): (String, Bool) = try await backend.state.read { view in
            guard let task = try view.task(id), let replica = task.replica,
                let volume = DatabaseService.volume(of: task.spec),
                let stored = try StoredState.find(task.app.sibling(volume), view),
                stored.state.app == task.app.name, stored.state.service == task.service,
                let mayWrite = stored.state.access(of: replica, to: question.url)
            else { throw Problem(.forbidden, "task `\(id)` may not use \(Validation.shown(question.url))") }
            return (task.app.namespace, mayWrite)
        }
        let place: BucketPlace = try BucketPlace(question.url)
        try question.request?.check(inside: place, mayWrite: mayWrite)
        let access: TargetAccess = try await backend.seal.openTarget(
            question.url, for: namespace, toWrite: question.request?.isWrite == true)
        let target: ClusterTarget = access.connection.target
        guard let request = question.request else {
            return Answer(endpoint: target.endpoint, region: target.region, password: access.password.text)
        }
        let host: BucketHost = try BucketHost(
            BucketAccess(credentials: "", endpoint: target.endpoint, region: target.region), bucket: place.bucket)
        let signature: RequestSignature = RequestSignature(
            credentials: try access.connection.bucketKeys(), region: target.region ?? BucketAccess.standardRegion,
            time: Clock.now())
        let headers: [RequestSignature.Field] = signature.headers(
            request.method, "\(host.path)/\(percentEncoded(request.key, keeping: "/"))",
            query: RequestSignature.query(request.query.map { ($0.name, $0.value) }), authority: host.authority,
            (request.headers ?? [:]).map { ($0.key, $0.value) }, digest: request.digest)
        return Answer(headers: [["host", host.authority]] + headers.map { [$0.name, $0.value] })
    }
}
