// SPDX-License-Identifier: Apache-2.0
internal import Model

/// What a tag means, made of what this node, the others and the registry say. Pure.
///
/// The registry decides, but for what was imported on this very node. What was imported elsewhere counts where no registry has
/// the tag or none answers; what a node once had from the registry counts only while that does not answer.
struct ImageMeaning {
    /// Full form.
    var name: String
    /// What this node has under it.
    var own: HeldImage?
    /// That was read from an archive here.
    var isImportedHere = false
    var survey = ImageSurvey()

    /// Of the latest import there is.
    var imported: HeldImage? {
        let images = survey.sources.map(\.image).filter { $0.arrival == nil } + [own].compactMap { $0 }
        let imports = images.compactMap { image in image.importedAt.map { (at: $0, image: image) } }
        // Two at the same moment: every node chooses the same.
        return imports.max { ($0.at, $0.image.digest) < ($1.at, $1.image.digest) }?.image
    }

    /// Nil when the registry has to be asked.
    var known: ResolvedImage? { isImportedHere ? imported.map(taken) : nil }

    /// Where the registry is not to be asked: the image that came into the cluster last, by a pull or an import. A copy that a node
    /// takes later does not make an image newer.
    var stored: ResolvedImage? {
        let images = (survey.sources.map(\.image) + [own].compactMap { $0 }).filter { $0.arrival == nil }
        let came = Dictionary(grouping: images, by: \.digest).values.compactMap { copies -> (Timestamp, HeldImage)? in
            if let last = copies.compactMap(\.importedAt).max() {
                return copies.first { $0.importedAt == last }.map { (last, $0) }
            }
            return copies.min { $0.storedAt < $1.storedAt }.map { ($0.storedAt, $0) }
        }
        guard let image = came.max(by: { ($0.0, $0.1.digest) < ($1.0, $1.1.digest) })?.1 else { return nil }
        var resolved = taken(image)
        if image.importedAt == nil, !survey.silent.isEmpty {
            resolved.doubt = Reason(
                .digestMismatch,
                "nodes that may have a newer `\(name)` are not responding: "
                    + "\(survey.silent.sorted().joined(separator: ", "))",
                hint: "to use the image from the registry: hivemind up --pull always")
        }
        return resolved
    }

    /// - Parameter digest: what the registry says.
    func resolved(_ digest: String) -> ResolvedImage {
        var resolved = ResolvedImage(reference: name, digest: digest, isLocal: false)
        if let imported, imported.digest != digest {
            let source = survey.sources.first { $0.image == imported }?.name
            resolved.doubt = Reason(
                .digestMismatch,
                "using `\(name)` from its registry; a different image of that name was imported"
                    + (source.map { " on node `\($0)`" } ?? " on another node"),
                hint: "to run the imported image, deploy \(repository)@\(imported.digest)")
        }
        return resolved
    }

    /// - Parameter error: why the registry does not say it.
    /// - Throws: that, when nobody else knows.
    func resolved(without error: ImageError) throws(ImageError) -> ResolvedImage {
        guard error.isWithoutAnswer else { throw error }
        if let imported {
            var resolved = taken(imported)
            if error.reason.code != .imageNotFound {
                resolved.doubt = Reason(
                    .registryUnreachable, "using the imported image `\(name)`: \(error.reason.message)",
                    hint: error.reason.hint)
            }
            return resolved
        }
        let sources = survey.sources.filter { $0.image.arrival == nil }
        let latest = sources.max { ($0.image.storedAt, $0.name) < ($1.image.storedAt, $1.name) }
        guard error.reason.code == .registryUnreachable, let image = own ?? latest?.image else {
            throw error.unless(survey.silent)
        }
        var resolved = taken(image)
        let source = own == nil ? latest.map { "node `\($0.name)`" } : nil
        resolved.doubt = Reason(
            .registryUnreachable,
            "using the copy of `\(name)` stored on \(source ?? "this node"): \(error.reason.message)",
            hint: "deploy again when the registry is reachable to get a newer image")
        return resolved
    }

    private func taken(_ image: HeldImage) -> ResolvedImage {
        ResolvedImage(reference: name, digest: image.digest, isLocal: true)
    }

    private var repository: String { (try? ImageReference(name))?.name ?? name }
}

extension ImageError {
    /// The registry has it not, gives it not or is not there: somebody else may have it.
    var isWithoutAnswer: Bool {
        [.imageNotFound, .registryDenied, .registryUnreachable].contains(reason.code)
    }

    /// The same, when there are sources that may have it.
    func unless(_ sources: [String]) -> ImageError {
        guard isWithoutAnswer, !sources.isEmpty else { return self }
        var error = self
        error.reason.message +=
            "; these nodes may have the image but did not send it: \(sources.sorted().joined(separator: ", "))"
        // A busy node is late with its answer, and the registry's hint alone leads away from that.
        error.reason.hint =
            "try again if the image is on one of these nodes" + (reason.hint.map { "; otherwise: \($0)" } ?? "")
        return error
    }
}
