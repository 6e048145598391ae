// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import ContainerRuntime

@Suite struct ImageMeaningTests {
    private static let name = "127.0.0.1:5000/team/app:1"

    private static func held(_ digest: String, importedAt: Int64? = nil, storedAt: Int64 = 0) -> HeldImage {
        HeldImage(
            digest: digest, storedAt: Timestamp(milliseconds: storedAt),
            importedAt: importedAt.map { Timestamp(milliseconds: $0) })
    }

    private static func meaning(
        own: HeldImage? = nil, isImportedHere: Bool = false, _ others: [String: HeldImage] = [:], silent: [String] = []
    ) -> ImageMeaning {
        let sources = others.sorted { $0.key < $1.key }.map { name, image in
            ImageSource(name: name, image: image) { _, _, _ in nil }
        }
        return ImageMeaning(
            name: name, own: own, isImportedHere: isImportedHere, survey: ImageSurvey(sources: sources, silent: silent))
    }

    private static func refusal(_ code: Reason.Code) -> ImageError { ImageError(code, "the registry gives none") }

    @Test func `without the registry a tag means what came into the cluster last`() {
        expectEqual(Self.meaning().stored, nil)
        let old = Self.held("sha256:a", storedAt: 1), pulled = Self.held("sha256:b", storedAt: 5)
        let lateCopy = Self.held("sha256:a", storedAt: 9)
        expectEqual(Self.meaning(own: old, ["a": pulled, "b": lateCopy]).stored?.digest, "sha256:b")
        #expect(Self.meaning(own: old, silent: ["c"]).stored?.doubt != nil)
        let built = Self.held("sha256:c", importedAt: 7, storedAt: 7)
        let anew = Self.meaning(own: built, ["a": pulled], silent: ["c"]).stored
        expectEqual(anew?.digest, "sha256:c")
        expectEqual(anew?.doubt, nil)
    }

    @Test func `the registry says what a tag means, and who imported another image is told`() {
        let meaning = Self.meaning(["a": Self.held("sha256:b", importedAt: 5)])
        expectEqual(meaning.known, nil)
        let resolved = meaning.resolved("sha256:a")
        expectEqual(resolved.digest, "sha256:a")
        #expect(!resolved.isLocal)
        expectEqual(resolved.doubt?.message.contains("node `a`"), true)
        expectEqual(resolved.doubt?.hint?.contains("127.0.0.1:5000/team/app@sha256:b"), true)
        expectEqual(meaning.resolved("sha256:b").doubt, nil)
        expectEqual(Self.meaning(["a": Self.held("sha256:b")]).resolved("sha256:a").doubt, nil)
    }

    @Test(arguments: [Reason.Code.imageNotFound, .registryDenied, .registryUnreachable])
    func `an image that was imported elsewhere is found where no registry gives it`(code: Reason.Code) throws {
        let others = ["a": Self.held("sha256:a", importedAt: 5), "b": Self.held("sha256:b", importedAt: 6)]
        let resolved = try Self.meaning(others).resolved(without: Self.refusal(code))
        expectEqual(resolved.digest, "sha256:b")
        #expect(resolved.isLocal)
        // Whether the registry has a newer one is known only when it says that it has none.
        expectEqual((resolved.doubt == nil), (code == .imageNotFound))
    }

    @Test func `a damaged answer of the registry is no reason to take another image`() {
        let meaning = Self.meaning(["a": Self.held("sha256:a", importedAt: 5)])
        #expect(throws: ImageError.self) { try meaning.resolved(without: Self.refusal(.digestMismatch)) }
    }

    @Test func `what was imported here needs no registry, and gives way to a later import elsewhere`() {
        let own = Self.held("sha256:own", importedAt: 5)
        func known(_ others: [String: HeldImage]) -> String? {
            Self.meaning(own: own, isImportedHere: true, others).known?.digest
        }
        expectEqual(known([:]), "sha256:own")
        expectEqual(known(["a": Self.held("sha256:a", importedAt: 4), "b": Self.held("sha256:b")]), "sha256:own")
        expectEqual(known(["a": Self.held("sha256:a", importedAt: 6)]), "sha256:a")
        // A copy of an import is asked for at its registry.
        expectEqual(Self.meaning(own: own).known, nil)
    }

    @Test func `what a node once had from the registry counts only while that does not answer`() throws {
        let others = ["a": Self.held("sha256:a", storedAt: 1), "b": Self.held("sha256:b", storedAt: 2)]
        let latest = try Self.meaning(others).resolved(without: Self.refusal(.registryUnreachable))
        expectEqual(latest.digest, "sha256:b")
        expectEqual(latest.doubt?.message.contains("node `b`"), true)
        let own = try Self.meaning(own: Self.held("sha256:own"), others)
            .resolved(without: Self.refusal(.registryUnreachable))
        expectEqual(own.digest, "sha256:own")
        expectEqual(own.doubt?.message.contains("this node"), true)
        let gone = #expect(throws: ImageError.self) {
            try Self.meaning(others, silent: ["d", "c"]).resolved(without: Self.refusal(.imageNotFound))
        }
        expectEqual(gone?.reason.code, .imageNotFound)
        expectEqual(gone?.reason.message.contains("c, d"), true)
        expectEqual(gone?.reason.hint?.hasPrefix("try again"), true)
    }

    @Test func `an image on its way somewhere is none yet`() {
        var coming = Self.held("sha256:a", importedAt: 5)
        coming.arrival = HeldImage.Arrival(turn: 1, receivedBytes: 0)
        expectEqual(Self.meaning(["a": coming]).imported, nil)
    }

    @Test func `a tag stays with the latest import, and gives way to a registry only where it was not imported`() {
        func time(_ milliseconds: Int64) -> String { "\(Timestamp(milliseconds: milliseconds))" }
        func left(_ new: [String: String], _ old: [String: String]) -> [String: String]? {
            ImportLabel.labels(new, insteadOf: old, storedAt: Timestamp(milliseconds: 5))
        }
        let (here, elsewhere) = (ImportLabel.here, ImportLabel.elsewhere)
        // From a registry.
        expectEqual(left([:], [:]), [:])
        expectEqual(left([:], [elsewhere: time(1)]), [:])
        expectEqual(left([:], [here: time(1)]), nil)
        // Imported here again, and a name whose old label has no time.
        expectEqual(left([here: time(9)], [here: time(10)]), [here: time(9)])
        expectEqual(left([:], [here: "true"]), nil)
        // Taken from another node.
        expectEqual(left([elsewhere: time(4)], [here: "true"]), nil)
        expectEqual(left([elsewhere: time(6)], [here: "true"]), [here: time(6)])
        expectEqual(left([elsewhere: time(1)], [elsewhere: time(2)]), nil)
        expectEqual(left([elsewhere: time(3)], [elsewhere: time(2)]), [elsewhere: time(3)])
        expectEqual(left([elsewhere: time(3)], [:]), [elsewhere: time(3)])
        // The mark of a build belongs to the image, not to the name.
        let built = ImportLabel.built
        expectEqual(left([elsewhere: time(6), built: "true"], [here: time(1)]), [here: time(6), built: "true"])
        expectEqual(left([elsewhere: time(6)], [here: time(1), built: "true"]), [here: time(6)])
    }
}
