// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Model
internal import Programs
internal import Projects
internal import Synchronization

/// Unpacks and translates projects in child processes (docs/decisions/0040-one-runner.md).
package enum ProjectTranslator {
    /// The permission of one deploy to hold a large translation in the daemon's memory.
    final class Turn: Sendable {
        private static let slots: FairSlots = FairSlots(
            of: "large projects", limits: FairQueue.Limits(slots: 2, slotsPerShare: 1))

        let share: String
        private let slot: Mutex<FairSlots.Slot?> = Mutex(nil)

        init(for share: String) { self.share = share }

        var isHeld: Bool { slot.withLock { $0 != nil } }

        func begin() async throws {
            let taken: FairSlots.Slot = try await Self.slots.take(for: share, within: nil)
            slot.withLock { $0 = taken }
        }

        func end() {
            let taken: FairSlots.Slot? = slot.withLock { $0 }
            slot.withLock { $0 = nil }
            taken?.release()
        }
    }

    private struct Question: Codable, Sendable {
        var job: ProjectJob
        var mayBeLarge: Bool
    }

    /// A git source waits for its turn, so the slots have no patience. The request's deadline ends the wait of an upload.
    private static let runner: Runner = Runner(of: "projects", slots: 4, perShare: 2, patience: nil)
    /// The directory holds the archive or the download, and the files.
    private static let limits: RunLimits = RunLimits(
        time: .seconds(180), memoryBytes: 512 << 20, diskBytes: 3 << 30, outputBytes: 32 << 20)
    /// That of a request to the API.
    private static let structureBytesMax: Int = 4 << 20
    /// A larger answer needs a `Turn`.
    private static let smallBytesMax: Int = 2 << 20

    private static let child: ChildFunction<Question> = ChildFunction(
        name: "project", subject: "the project", hint: "make the Compose file and the files that it uses smaller",
        limits: limits
    ) { try answer(try ReceivedProject.translate($0.job), mayBeLarge: $0.mayBeLarge) }

    /// Call first in `main`. In a child process, it answers the request and exits.
    package static func serveIfChild() { child.serveIfCalled() }

    /// - Parameter turn: begins if the project is large. The caller ends it.
    /// - Throws: a `Problem` that names the fault of the project, or the limit that it exceeds.
    static func translate(_ job: ProjectJob, _ turn: Turn) async throws -> ProjectTranslation {
        let question: Question = Question(job: job, mayBeLarge: turn.isHeld)
        let answer: [UInt8] = try await child.call(question, in: job.directory, on: runner, for: turn.share)
        if answer.isEmpty, !question.mayBeLarge {
            try await turn.begin()
            return try await translate(job, turn)
        }
        return try await CPUShare.value { Result { try decode(answer) } }.get()
    }

    /// Reads the answer in place, because a copy would take up to 32 MiB.
    static func decode(_ answer: [UInt8]) throws -> ProjectTranslation {
        try answer.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) throws -> ProjectTranslation in
            guard let start: UnsafeMutableRawPointer = UnsafeMutableRawPointer(mutating: bytes.baseAddress) else {
                throw Problem(.internal, "the translation of the project is empty")
            }
            let data: Data = Data(bytesNoCopy: start, count: bytes.count, deallocator: .none)
            return try JSON.decodeExact(ProjectTranslation.self, from: data)
        }
    }

    /// YAML aliases can turn a small file into millions of values, which take many times their size once the daemon has
    /// decoded them. So only the content of files may be large.
    /// - Returns: no bytes if the answer is large but may not be.
    static func answer(_ project: ProjectTranslation, mayBeLarge: Bool = true) throws -> Data {
        var structure: ProjectTranslation = project
        for index in (structure.request.files ?? []).indices { structure.request.files?[index].data = nil }
        guard try JSON.encodeExact(structure).count <= structureBytesMax else {
            throw Problem(
                .invalidSpec, "the services, builds and warnings of the project are larger than 4 MiB",
                hint: "move large values into files, or split the project")
        }
        let whole: Data = try JSON.encodeExact(project)
        return mayBeLarge || whole.count <= smallBytesMax ? whole : Data()
    }
}
