// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
package import Model

/// Images that are chosen without asking their registry.
extension ImageChoice {
    /// - Parameters:
    ///   - present: what the app's services are now, with the volumes alone that their images asked for.
    /// - Returns: by service; without those for which the registry has to be asked.
    /// - Throws: `notFound` for one that no node has and that is never to be pulled.
    func storedImages(
        of services: [ServiceSpec], in app: ObjectKey, _ pull: [String: PullPolicy], present: [ServiceSpec]
    ) async throws -> [String: ResolvedImage] {
        let services = services.filter { (pull[$0.name] ?? .always) != .always }
        let found = try await ImageQuestions.answers(to: services.map(\.storedImage)) { image in
            try await storedImage(image)
        }
        var images: [String: ResolvedImage] = [:]
        for service in services {
            let stored = found[service.storedImage] ?? nil
            if stored == nil, pull[service.name] == .never { throw Self.neverPulled(service.image) }
            let running = present.first { $0.name == service.name && $0.storedImage == service.storedImage }
            images[service.name] = Self.chosenImage(stored, running: running)
            if let image = images[service.name] {
                images[service.name] = try await keepingUpdate(of: service, in: app, among: present, over: image)
            }
        }
        return images
    }

    /// A service keeps its image unless the nodes have another one for certain.
    static func chosenImage(_ stored: ResolvedImage?, running: ServiceSpec?) -> ResolvedImage? {
        if let stored, stored.doubt == nil { return stored }
        guard let running, let digest = running.imageDigest else { return stored }
        if var same = stored, same.digest == digest {
            same.doubt = nil
            return same
        }
        var kept = ResolvedImage(
            reference: running.image, digest: digest, isLocal: true, volumes: running.mounts.map(\.target))
        kept.doubt = stored?.doubt
        return kept
    }

    package func storedImage(_ image: String) async throws -> ResolvedImage? {
        do {
            return try await backend.sharedReads.storedImages.answer(for: SharedReads.Image(name: image)) {
                try await backend.effects.runtime.resolve(stored: image)
            }
        } catch {
            throw backend.problem(for: error)
        }
    }

    package static func neverPulled(_ image: String) -> Problem {
        Problem(
            .notFound, "no node has image `\(image)`, and its pull policy is `never`",
            hint: "run `hivemind image pull \(image)` or `hivemind image import` first")
    }
}
