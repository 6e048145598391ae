// SPDX-License-Identifier: Apache-2.0
internal import ContainerdAPI
internal import Model

/// Labels of the names whose image came from an archive. Pure.
enum ImportLabel {
    /// Read from an archive on this node, and when: no registry is asked what the name means. Old labels say `true`.
    static let here = "hivemind.imported"
    /// Taken from a node where it was so; its value is the time there.
    static let elsewhere = "hivemind.imported-elsewhere"

    /// Set beside one of those if the archive came from a build.
    static let built = "hivemind.built"
    /// See `HeldImage.isTrusted`.
    static let trusted: String = "hivemind.trusted"
    /// The digest that the image got when it was pushed to the repository in its name.
    static let pushed = "hivemind.pushed"

    /// The labels of an image that this node imports or builds.
    static func imported(at time: Timestamp, isBuilt: Bool, isTrusted: Bool) -> [String: String] {
        var labels = [here: "\(time)"]
        if isBuilt { labels[built] = "true" }
        if isTrusted { labels[trusted] = "true" }
        return labels
    }

    /// The labels of an image that other nodes have; none if they have it from a registry.
    static func copied(from images: [HeldImage]) -> [String: String] {
        guard let time = images.compactMap(\.importedAt).max() else { return [:] }
        var labels = [elsewhere: "\(time)"]
        // A user's import of the same content may be the only copy outside the cluster.
        if images.allSatisfy({ $0.importedAt == nil || $0.isBuilt == true }) { labels[built] = "true" }
        if images.allSatisfy({ $0.importedAt == nil || $0.isTrusted == true }) { labels[trusted] = "true" }
        labels[pushed] = images.compactMap(\.pushedDigest).first
        return labels
    }

    /// - Parameter storedAt: counts where the labels do not say when.
    static func time(_ labels: [String: String], storedAt: Timestamp) -> Timestamp? {
        guard let text = labels[here] ?? labels[elsewhere] else { return nil }
        return Timestamp(text) ?? storedAt
    }

    /// What is left of a tag's labels when another image is stored under it.
    ///
    /// Of imports the latest counts, and what was imported here gives way to no registry's: a service that is pinned to an
    /// earlier image may still fetch that one.
    /// - Returns: nil when the tag stays with the image it has.
    static func labels(
        _ new: [String: String], insteadOf old: [String: String], storedAt: Timestamp
    ) -> [String: String]? {
        guard new[here] == nil, let before = time(old, storedAt: storedAt) else { return new }
        guard let text = new[elsewhere], let now = Timestamp(text) else { return old[here] == nil ? new : nil }
        guard now > before else { return nil }
        guard old[here] != nil else { return new }
        var labels = new
        (labels[here], labels[elsewhere]) = (text, nil)
        return labels
    }
}

extension HeldImage {
    init(_ stored: Containerd_Services_Images_V1_Image) {
        let storedAt = Timestamp(protobuf: stored.updatedAt)
        self.init(
            digest: stored.target.digest, storedAt: storedAt,
            importedAt: ImportLabel.time(stored.labels, storedAt: storedAt))
        if stored.labels[ImportLabel.built] != nil { isBuilt = true }
        if stored.labels[ImportLabel.trusted] != nil { isTrusted = true }
        pushedDigest = stored.labels[ImportLabel.pushed]
    }
}
