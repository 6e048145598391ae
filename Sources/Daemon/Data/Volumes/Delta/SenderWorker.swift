// SPDX-License-Identifier: Apache-2.0
package import Workers

/// A `DeltaSender` in a worker, because its index has an entry for each file and block. All calls block.
package struct SenderWorker: Sendable {
    fileprivate enum Step: Codable {
        case precopy
        case capture(within: Duration)
        case finish(version: String)
    }

    package struct Job: WorkerJob {
        var paths: [String]
        var bases: [CopyState]
        var store: String

        package func run(_ daemon: WorkerLink, files: [Int32]) throws {
            let sender = try DeltaSender(
                Array(zip(paths, bases)), store: CopyStore(path: store), check: { try daemon.checkCancellation() },
                send: { try daemon.send(bytes: $0) })
            while true {
                switch try daemon.receive() as Step {
                case .precopy: try daemon.send(try sender.precopy())
                case .capture(let limit):
                    try sender.capture(within: limit)
                    try daemon.send(sender.usesReflinks)
                case .finish(let version):
                    try sender.finish(as: version)
                    return try daemon.send(true)
                }
            }
        }
    }

    private let worker: Worker
    private let check: @Sendable () throws -> Void
    private let send: @Sendable ([UInt8]) throws -> Void

    /// - Parameter check: throws to cancel the work.
    package init(
        _ sources: [(path: String, base: CopyState)], store: CopyStore, share: String?,
        check: @escaping @Sendable () throws -> Void, send: @escaping @Sendable ([UInt8]) throws -> Void
    ) throws {
        worker = try Worker(
            Job(paths: sources.map(\.path), bases: sources.map(\.base), store: store.path), share: share)
        (self.check, self.send) = (check, send)
    }

    package func precopy() throws -> Bool { try perform(.precopy) }

    /// - Returns: whether it used reflinks.
    package func capture(within limit: Duration) throws -> Bool { try perform(.capture(within: limit), isUrgent: true) }

    package func finish(as version: String) throws { _ = try perform(.finish(version: version)) }

    private func perform(_ step: Step, isUrgent: Bool = false) throws -> Bool {
        try worker.answer(to: step, isUrgent: isUrgent, check: check, output: send)
    }
}
