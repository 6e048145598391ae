// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Admission
package import ClusterAdmin
internal import ContainerRuntime
package import Model

/// An image to scan.
package struct ScanSubject: Sendable {
    /// With registry and tag.
    package var image: String
    package var digest: String
    package var owner: String?
}

/// Finds and fetches images for the scanner, as a deploy would.
extension NodeBackend {
    package static func scannedName(_ image: String) -> String { fullName(image) }

    package static func check(scannerImage image: String) throws {
        do { _ = try ImageReference(image) } catch {
            throw Problem(.badRequest, "invalid scanner image \(Validation.shown(image))", hint: "use NAME:TAG")
        }
    }

    /// The image that a deploy of this name to the namespace would run.
    package func scanSubject(_ image: String, in namespace: String, pull: PullPolicy) async throws -> ScanSubject {
        let asked: ServiceSpec = ServiceSpec(name: "scan", image: image)
        let spec: ServiceSpec = try await withImageOwners([asked], in: namespace) { _ in pull }[0]
        let stored: ResolvedImage? = pull == .always ? nil : try await storedImage(spec.storedImage)
        if stored == nil, pull == .never { throw Self.neverPulled(image) }
        return try await scanSubject(image, digest: stored?.digest, owner: spec.imageOwner)
    }

    /// - Parameter digest: nil for the current digest of the tag.
    package func scanSubject(_ image: String, digest: String?, owner: String?) async throws -> ScanSubject {
        if let digest { return ScanSubject(image: Self.fullName(image), digest: digest, owner: owner) }
        let found: ResolvedImage = try await resolve(ScopedName(owner: owner, name: image).description)
        return ScanSubject(image: Self.fullName(image), digest: found.digest, owner: owner)
    }

    /// Pulls the image by its digest, from another node or its registry, which leaves this node's tags as they are.
    package func fetch(_ subject: ScanSubject) async throws -> ImageArchiveStream {
        do {
            let reference: ImageReference = try ImageReference(subject.image)
            let name: String = "\(reference.registry)/\(reference.repository)@\(subject.digest)"
            let stored: String = ScopedName(owner: subject.owner, name: name).description
            try await effects.runtime.pull(image: stored, digest: subject.digest)
            return try await archive(of: [stored])
        } catch {
            throw problem(for: error)
        }
    }

    package func runScanner(_ spec: JobSpec, named name: String) async throws -> ObjectKey {
        let request: JobRequest = JobRequest(name: name, spec: try Validation.job(spec, named: name))
        do {
            let job: JobView = try await Self.$isStartingOwnJob.withValue(true) {
                try await runJob(request, namespace: ScannerSettings.namespace, idempotencyKey: nil).value
            }
            return ObjectKey(namespace: job.namespace, name: job.id)
        } catch let problem as Problem {
            throw Problem(
                .runtimeUnavailable, "cannot start the scanner: \(problem.detail)",
                hint: "check the scanner image: hivemind image scanner info")
        }
    }
}
