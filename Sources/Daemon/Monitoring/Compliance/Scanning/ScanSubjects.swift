// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Admission
internal import AppManagement
internal import Backend
internal import ClusterAdmin
internal import ContainerRuntime
internal import Model

/// An image to scan.
struct ScanSubject: Sendable {
    /// With registry and tag.
    var image: String
    var digest: String
    var owner: String?
}

/// Finds and fetches images for the scanner, as a deploy would.
struct ScanSubjects: Sendable {
    let backend: NodeBackend

    init(_ backend: NodeBackend) { self.backend = backend }

    static func check(scannerImage image: String) throws {
        do { _ = try ImageReference(image) } catch {
            throw Problem(.badRequest, "invalid scanner image \(Validation.shown(image))", hint: "use NAME:TAG")
        }
    }

    /// The image that a deploy of this name to the namespace would run.
    func scanSubject(_ image: String, in namespace: String, pull: PullPolicy) async throws -> ScanSubject {
        let asked: ServiceSpec = ServiceSpec(name: "scan", image: image)
        let spec: ServiceSpec = try await ImageChoice(backend).withImageOwners([asked], in: namespace) { _ in pull }[0]
        let stored: ResolvedImage? =
            pull == .always ? nil : try await ImageChoice(backend).storedImage(spec.storedImage)
        if stored == nil, pull == .never { throw ImageChoice.neverPulled(image) }
        return try await scanSubject(image, digest: stored?.digest, owner: spec.imageOwner)
    }

    /// - Parameter digest: nil for the current digest of the tag.
    func scanSubject(_ image: String, digest: String?, owner: String?) async throws -> ScanSubject {
        if let digest { return ScanSubject(image: NodeBackend.fullName(image), digest: digest, owner: owner) }
        let found: ResolvedImage = try await ImageChoice(backend).resolve(
            ScopedName(owner: owner, name: image).description)
        return ScanSubject(image: NodeBackend.fullName(image), digest: found.digest, owner: owner)
    }

    /// Pulls the image by its digest, from another node or its registry, which leaves this node's tags as they are.
    func fetch(_ subject: ScanSubject) async throws -> ImageArchiveStream {
        do {
            let reference: ImageReference = try ImageReference(subject.image)
            let name: String = "\(reference.registry)/\(reference.repository)@\(subject.digest)"
            let stored: String = ScopedName(owner: subject.owner, name: name).description
            try await backend.effects.runtime.pull(image: stored, digest: subject.digest)
            return try await ImageLibrary(backend).archive(of: [stored])
        } catch {
            throw backend.problem(for: error)
        }
    }

    func runScanner(_ spec: JobSpec, named name: String) async throws -> ObjectKey {
        let request: JobRequest = JobRequest(name: name, spec: try Validation.job(spec, named: name))
        do {
            let job: JobView = try await NodeBackend.$isStartingOwnJob.withValue(true) {
                try await Jobs(backend).runJob(request, namespace: ScannerSettings.namespace, idempotencyKey: nil).value
            }
            return ObjectKey(namespace: job.namespace, name: job.id)
        } catch let problem as Problem {
            throw Problem(
                .runtimeUnavailable, "cannot start the scanner: \(problem.detail)",
                hint: "check the scanner image: hivemind image scanner info")
        }
    }
}
