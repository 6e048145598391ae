// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model
internal import Store

extension NodeBackend {
    /// Exempts the jobs of the scanner and the builder from admission policies. The cluster chooses their images and
    /// privileges, and a policy could otherwise demand a scan of the scanner.
    @TaskLocal static var isStartingOwnJob: Bool = false

    /// Queues a job whose spec the daemon wrote, with the image digest in that spec. The namespace's quota applies.
    package func runOwnJob(_ spec: JobSpec, named name: String, in namespace: String) async throws -> ObjectKey {
        var valid: JobSpec = try Validation.job(spec, named: name)
        valid.service.imageDigest = spec.service.imageDigest
        let job: JobView = try await Self.$isStartingOwnJob.withValue(true) {
            try await enqueue(PutJob(namespace: namespace, name: name, spec: valid), idempotencyKey: nil).value
        }
        return ObjectKey(namespace: job.namespace, name: job.id)
    }
}
