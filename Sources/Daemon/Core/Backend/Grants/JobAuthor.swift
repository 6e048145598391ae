// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import HTTPAPI
internal import Model
package import Store

/// Keeps the retry of a job within the limits of its author. A volume of the job may have become protected since its run.
package enum JobAuthor {
    /// The run of a schedule has the schedule's grant, and that of the caller who gave it parameters.
    static func keys(of job: JobRow) -> [ObjectPart] {
        let work = work(of: job)
        return (job.cron == nil ? [] : [work.ownKey]) + (needsOwnGrant(job.spec, cron: job.cron) ? [ownKey(work)] : [])
    }

    static func needsOwnGrant(_ spec: JobSpec, cron: String?) -> Bool {
        !spec.service.volumeNames.isEmpty && (cron == nil || spec.service.labels["hivemind.parameters"] != nil)
    }

    /// The grant to store with a limited caller's job.
    static func record(_ own: StoredGrant, for job: PutJob, in view: StateView) throws -> ChangeRecords.Item {
        let key = ownKey(CoreWork(ObjectKey(namespace: job.namespace, name: job.name), .schedule(job.spec.service)))
        var grant = own
        // Jobs with the same name and command share the record, so it has the limits of all their authors.
        if let old = try view.get(StoredGrant.records, key)?.value, own.exceeds(old) {
            grant = old
            grant.addLimits(of: own)
        }
        return try StoredGrant.records.put(key, grant)
    }

    /// - Throws: `forbidden` if the job's schedule is paused by its grant, or its author could not run it now.
    package static func permit(retrying job: JobRow, _ grants: Grants, in view: StateView) throws {
        let work = work(of: job)
        if job.cron != nil, let cron = try view.cron(work.key),
            CoreWork(work.key, .schedule(cron.spec.service)).ownKey == work.ownKey
        {
            try grants.check(work, in: view)
        }
        for grant in try keys(of: job).compactMap({ try view.get(StoredGrant.records, $0)?.value }) {
            let author = try grants.resolve(grant, in: view, now: Clock.now()).caller
            guard author.isRestricted else { continue }
            let workloads = try Workloads(view, namespace: job.key.namespace, caller: author)
            do { try workloads.judge(.runJob(name: job.name), deployed: [job.spec.service]) } catch {
                throw Problem(
                    .forbidden, "cannot retry job `\(job.key)`, because `\(grant.name)` stored it: \(error.detail)",
                    hint: "review its image and command, then use `hivemind job run` with another --name")
            }
        }
    }

    private static func work(of job: JobRow) -> CoreWork {
        CoreWork(job.key.sibling(job.cron ?? job.name), .schedule(job.spec.service))
    }

    private static func ownKey(_ work: CoreWork) -> ObjectPart { ObjectPart(work.key, "job-\(work.ownKey.part)") }
}
