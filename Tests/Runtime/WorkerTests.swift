// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import Testing

@testable import ContainerRuntime
@testable import Workers

@Suite struct WorkerTests {
    private enum Job: WorkerJob {
        case double, fail, vanish, spin

        func run(_ daemon: WorkerLink, files: [Int32]) throws {
            switch self {
            case .double:
                while true {
                    let number: Int = try daemon.receive()
                    try daemon.send(bytes: [UInt8](repeating: 7, count: number))
                    try daemon.send(2 * number)
                }
            case .fail: throw WorkerError(reason: Reason(.noSpace, "the disk is full", hint: "free some"))
            case .vanish: return
            case .spin:
                defer { write(files[0], "!", 1) }
                while true { try daemon.checkCancellation() }
            }
        }
    }

    @Test func `a job answers several questions, and its bytes arrive before each answer`() throws {
        let worker = try Worker(Job.double, share: "a")
        for number in [0, 1, 3_000_000] {
            var received = 0
            let answer: Int = try worker.answer(to: number, output: { received += $0.count })
            expectEqual(answer, 2 * number)
            expectEqual(received, number)
        }
    }

    @Test func `a job that fails or ends without an answer is an error`() {
        let failure = #expect(throws: WorkerError.self) { try Worker.run(Job.fail, share: nil) as Int }
        expectEqual(failure?.reason, Reason(.noSpace, "the disk is full", hint: "free some"))
        let silence = #expect(throws: WorkerError.self) { try Worker.run(Job.vanish, share: nil) as Int? }
        expectEqual(silence?.reason.message.contains("killed or crashed"), true)
    }

    @Test func `a cancelled call returns only after its job has ended`() throws {
        let directory = try OwnedDirectory()
        let file = open("\(directory.path)/end", O_CREAT | O_RDWR, 0o600)
        defer { close(file) }
        let worker = try Worker(Job.spin, files: [file], share: nil)
        #expect(throws: CancellationError.self) { try worker.answer(check: { throw CancellationError() }) as Int }
        expectEqual(lseek(file, 0, SEEK_END), 1)
    }

    @Test func `the share that uses the most memory loses workers, although another has the largest one`() {
        let workers = [("a", 50), ("b", 20), ("b", 30), ("b", 25), ("b", 10)].map(WorkerShares.Usage.init)
        expectEqual(WorkerShares.victims(among: workers, bytesMax: 135), [])
        expectEqual(WorkerShares.victims(among: workers, bytesMax: 100), [2, 3])
        expectEqual(WorkerShares.victims(among: workers, bytesMax: 79), [2, 3, 0])
    }

    @Test func `more workers give a share hardly more CPU time`() {
        // Linux divides the weight by 1.25 for each step.
        let weights = (1...24).map { Double($0) / pow(1.25, Double(WorkerShares.niceness(workersInShare: $0))) }
        #expect(weights.allSatisfy { (0.5...1.2).contains($0 / weights[0]) }, "\(weights)")
    }

    @Test func `the moves of one namespace do not replace the first copy of another`() throws {
        let directory = try OwnedDirectory(), copies = TreeCopies()
        let quiet = copies.begin("\(directory.path)/quiet", for: "quiet")
        let noisy = (0..<100).map { copies.begin("\(directory.path)/\($0)", for: "noisy") }
        #expect(copies.end("\(directory.path)/quiet") === quiet)
        expectEqual(noisy.indices.filter { copies.end("\(directory.path)/\($0)") === noisy[$0] }, [96, 97, 98, 99])
    }
}
