// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
internal import FeatureAPI
package import HTTPAPI
internal import Model
internal import Store
internal import Synchronization

package enum UpdateRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        let report = OutdatedReport(backend: backend)
        return [
            Route(UpdateAPI.outdated, isImageWork: true, reads: .linearizable) { request in
                let text = request.query["max_age"] ?? "0"
                guard let seconds = UInt32(text) else {
                    throw Problem(
                        .badRequest, "invalid max_age \(Validation.shown(text))", hint: "use a number of seconds")
                }
                let list = try await report.list(
                    namespace: try request.namespaceFilter(), app: try request.app(), maxAge: .seconds(seconds))
                return try .json(list, index: list.index)
            }
        ]
    }
}

/// Lists the services whose tags have moved.
final class OutdatedReport: Sendable {
    private enum Answer: Sendable {
        case current
        case newer(String)
        case unknown(Reason)
    }

    private struct Subject: Sendable {
        var row: ServiceRow
        var place: Int
        var pin: ImageChoice.Pin
        /// The service whose schedule updates this image; `row` if there is none.
        var owner: ServiceRow
    }

    private static let answersMax: Int = 10_000
    /// Many images of a registry that hangs must not keep the others from being reported.
    private static let timeLimit: Duration = .seconds(60)
    private static let failureAgeMax: Duration = .seconds(60)

    private let backend: NodeBackend
    /// Open pages ask again and again, and must not reach the registries each time.
    private let answers: Mutex<[ImageChoice.Pin: (answer: Answer, at: ContinuousClock.Instant)]> = Mutex([:])

    init(backend: NodeBackend) { self.backend = backend }

    /// - Parameter namespace: nil for all, as is `app`.
    func list(namespace: String?, app: String?, maxAge: Duration) async throws -> OutdatedImages {
        let subjects = try await backend.state.read { try Self.subjects(namespace: namespace, app: app, $0) }
        let end = ContinuousClock.now + Self.timeLimit
        let found = try await ImageQuestions.answers(to: subjects.map(\.pin)) { [self] pin in
            try await answer(for: pin, in: namespace, maxAge: maxAge, by: end)
        }
        return try await backend.state.read { [grants = backend.grants] view in
            var list = OutdatedImages(index: try view.meta().appliedIndex)
            for subject in subjects {
                let (row, container) = (subject.row, subject.row.spec.containers[subject.place])
                switch found[subject.pin] {
                case .current, nil: break
                case .newer(let latest):
                    var item = OutdatedImage(
                        app: row.app, service: row.name, image: container.image, digest: subject.pin.digest,
                        latestDigest: latest)
                    if subject.place > 0 { item.container = container.name }
                    try Self.addUpdate(to: &item, of: subject.owner, grants, view)
                    list.items.append(item)
                case .unknown(let reason):
                    let item = UncheckedImage(app: row.app, service: row.name, image: container.image, reason: reason)
                    list.unchecked = (list.unchecked ?? []) + [item]
                }
            }
            return list
        }
    }

    private static func subjects(namespace: String?, app: String?, _ view: StateView) throws -> [Subject] {
        let services: [ServiceRow] = try view.services(namespace: namespace, app: app).filter { row in
            try !row.removed && view.job(row.app) == nil && view.app(row.app)?.deleting == false
        }
        let scheduled = Dictionary(grouping: services.filter { $0.spec.automation?.autoUpdate != nil }, by: \.app)
        var subjects: [Subject] = []
        for row in services {
            for (place, container) in row.spec.containers.enumerated() {
                guard let tag = container.imageTag, var pin = ImageChoice.Pin(container) else { continue }
                let owners: [ServiceRow] = (scheduled[row.app] ?? []).filter { $0.spec.imageTags.contains(tag) }
                let owner: ServiceRow = owners.first { $0.name == row.name } ?? owners.first ?? row
                pin.rolledBack = try view.get(UpdateRecord.records, ObjectPart(row.app, owner.name))?.value.rolledBack
                    .last
                subjects.append(Subject(row: row, place: place, pin: pin, owner: owner))
            }
        }
        return subjects
    }

    private static func addUpdate(to item: inout OutdatedImage, of row: ServiceRow, _ grants: Grants, _ view: StateView)
        throws
    {
        let isRolledBack = try view.digestHistory(of: row.name, in: row.app).rolledBack.contains(item.latestDigest)
        item.hold = try grants.hold(on: row, in: view) ?? (isRolledBack ? .rolledBack : nil)
        item.autoUpdate = row.spec.automation?.autoUpdate
        guard let schedule = item.autoUpdate, item.hold == nil else { return }
        let now = Clock.now()
        let stored = try view.get(UpdateRecord.records, ObjectPart(row.app, row.name))?.value
        let record = UpdateRecord.following(schedule, after: stored, now: now)
        item.nextUpdateAt = record.nextCheck(now: now).map { max($0, now) }
        item.failure = record.failure
    }

    private func answer(
        for pin: ImageChoice.Pin, in namespace: String?, maxAge: Duration, by end: ContinuousClock.Instant
    ) async throws -> Answer {
        let now = ContinuousClock.now
        if let known = answers.withLock({ $0[pin] }) {
            var limit = maxAge
            if case .unknown = known.answer { limit = min(limit, Self.failureAgeMax) }
            if now - known.at < limit { return known.answer }
        }
        guard now < end else {
            return .unknown(Reason(.deadlineExceeded, "the check took too long", hint: "check one app at a time"))
        }
        let answer: Answer
        do {
            let newer = try await ImageChoice(backend).newerDigest(than: pin, in: namespace ?? "all namespaces")
            answer = newer.map(Answer.newer) ?? .current
        } catch {
            try Task.checkCancellation()
            answer = .unknown(updateFailure(error))
        }
        answers.withLock { answers in
            if answers.count >= Self.answersMax { answers = [:] }
            answers[pin] = (answer, now)
        }
        return answer
    }
}

func updateFailure(_ error: any Error) -> Reason {
    guard let problem = error as? Problem else { return reason(for: error) }
    return Reason(.waiting, problem.detail, advice: problem.advice)
}
