// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
package import Model
package import Store

/// Which images and volumes apps need: for what they are, and for every release they can go back to; and jobs that are to
/// come. Pure.
package struct Needs: Sendable {
    /// In their full form.
    private var references: Set<String> = []
    private var digests: Set<String> = []
    /// As specs name them: those of replicas with `{replica}` in them.
    private var volumes: [String: Set<String>] = [:]
    private let models: Set<ObjectKey>

    /// - Parameter models: volumes with models, which are installed to stay; `hivemind model prune` is for them.
    package init(_ specs: [(app: ObjectKey, spec: ServiceSpec)], models: [ObjectKey] = []) {
        self.models = Set(models)
        for (app, spec) in specs { add(spec, of: app) }
    }

    /// The needs of all kept specs, or of those that have one of `words`.
    package init(in view: StateView, having words: (String, String)? = nil, models: [ObjectKey] = []) throws {
        self.models = Set(models)
        try view.forEachKeptSpec(having: words) { add($1, of: $0) }
    }

    package mutating func add(_ spec: ServiceSpec, of app: ObjectKey) {
        for container in spec.containers {
            references.insert(Self.full(container.storedImage))
            if let digest = container.imageDigest { digests.insert(digest) }
        }
        for mount in spec.mounts {
            if case .volume(let name) = mount.source { volumes[app.namespace, default: []].insert(name) }
        }
    }

    /// By its name, as the next task may ask for that, or by its digest, which a release has.
    package func contains(_ image: ImageSummary) -> Bool {
        digests.contains(image.digest) || references.contains(Self.full(image.name))
    }

    /// Also that of a replica which does not run at the moment: it finds its data again.
    package func contains(volume key: ObjectKey) -> Bool {
        models.contains(key) || volumes[key.namespace]?.contains(key.name) == true
            || volumes[key.namespace]?.contains { ReplicaVolumes.stands($0, for: key.name) } ?? false
    }

    /// One of both is in the text of every spec that needs the image: its name without registry, path and tag, or its digest.
    package static func words(for image: ImageSummary) -> (String, String) {
        let name = image.name.split(separator: "/").last ?? ""
        return (String(name.prefix { $0 != ":" && $0 != "@" }), image.digest)
    }

    /// The same for a volume.
    package static func words(forVolume name: String) -> (String, String) {
        ("\"\(name)\"", ReplicaVolumes.placeholder)
    }

    private static func full(_ reference: String) -> String {
        (try? ImageReference(reference))?.description ?? reference
    }
}
