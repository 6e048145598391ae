// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import FeatureAPI
internal import Model
internal import Store

// When an automatic update runs, and when it must not. Pure.

extension UpdateRecord {
    /// Users choose a quiet time, so an update that cannot start within an hour waits for the next one.
    static let windowMilliseconds: Int64 = 3_600_000

    /// The next time that needs a check. It is in the past while a check is due.
    func nextCheck(now: Timestamp) -> Timestamp? {
        let windowStart = Timestamp(milliseconds: now.milliseconds - Self.windowMilliseconds)
        return (try? Schedule(schedule))?.next(after: max(checkedAt, windowStart), in: .utc)
    }

    func isDue(now: Timestamp) -> Bool { nextCheck(now: now).map { $0 <= now } ?? false }

    /// The record under a schedule. The times of a new schedule count from now on.
    static func following(_ schedule: String, after old: UpdateRecord?, now: Timestamp) -> UpdateRecord {
        var record = old ?? UpdateRecord(schedule: schedule, checkedAt: now)
        if record.schedule != schedule { (record.schedule, record.checkedAt) = (schedule, now) }
        return record
    }

    mutating func finishCheck(at time: Timestamp) {
        checkedAt = time
        failure = nil
        failingSince = nil
    }

    /// The check stays due.
    mutating func fail(_ reason: Reason, at time: Timestamp) {
        failure = reason
        failingSince = failingSince ?? time
    }
}

extension ServiceSpec {
    /// A database that an update of this service would change too.
    func database(among services: [ServiceSpec]) -> ServiceSpec? {
        services.first { $0.isDatabase && !$0.imageTags.isDisjoint(with: imageTags) }
    }
}

extension StateView {
    /// Whether a deploy would start something that a user has stopped or paused.
    func hasStoppedParts(_ app: ObjectKey) throws -> Bool {
        if try stopTime(of: app) != nil || !stoppedServices(of: app).isEmpty { return true }
        return try tasks(app: app).contains(where: \.isPaused)
    }
}

extension Grants {
    /// Why a service must not be updated now, to any digest.
    func hold(on service: ServiceRow, in view: StateView) throws -> OutdatedImage.Hold? {
        if service.spec.isDatabase { return .database }
        guard service.spec.automation?.autoUpdate != nil else { return nil }
        let present: [ServiceSpec] = try view.services(of: service.app).filter { !$0.removed }.map(\.spec)
        if service.spec.database(among: present) != nil { return .database }
        if try view.hasStoppedParts(service.app) { return .stopped }
        do { try check(CoreWork(service.app, .update(service.spec)), in: view) } catch let problem as Problem
            where problem.code == .forbidden
        { return .grantEnded }
        return nil
    }
}
