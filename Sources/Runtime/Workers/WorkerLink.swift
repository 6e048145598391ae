// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs

/// One end of the socket between the daemon and a worker. Both run the same program, so the format may change freely.
package final class WorkerLink: Sendable {
    struct Closed: Error {}

    private enum Kind: UInt32 { case value, bytes, failure }

    /// POLLRDHUP, which Glibc does not export.
    private static let peerHasClosed: Int16 = 0x2000

    let socket: Int32
    private let isInOwnProcess: Bool

    init(socket: Int32, isInOwnProcess: Bool = false) { (self.socket, self.isInOwnProcess) = (socket, isInOwnProcess) }

    deinit { close(socket) }

    static func pair() throws -> (WorkerLink, WorkerLink) {
        var ends: [Int32] = [-1, -1]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
            throw ProgramFault(number: errno)
        }
        return (WorkerLink(socket: ends[0]), WorkerLink(socket: ends[1]))
    }

    package func send(_ value: some Encodable) throws { try send(.value, Array(try JSONEncoder().encode(value))) }

    package func send(bytes: [UInt8]) throws { try send(.bytes, bytes) }

    func send(failure: Reason) throws { try send(.failure, Array(try JSONEncoder().encode(failure))) }

    /// The parameters are those of `Worker.answer`.
    package func receive<Value: Decodable>(check: () throws -> Void = {}, output: ([UInt8]) throws -> Void = { _ in })
        throws -> Value
    {
        while true {
            let (kind, count) = try read(8, check).withUnsafeBytes { $0.loadUnaligned(as: (UInt32, UInt32).self) }
            let bytes = try read(Int(count), check)
            switch Kind(rawValue: kind) {
            case .value: return try JSONDecoder().decode(Value.self, from: Data(bytes))
            case .bytes: try output(bytes)
            case .failure: throw WorkerError(reason: try JSONDecoder().decode(Reason.self, from: Data(bytes)))
            case nil: throw Closed()
            }
        }
    }

    /// Lets a job on a thread end when the daemon cancels it. A process is killed instead.
    package func checkCancellation() throws { if !isInOwnProcess, isClosed(waiting: 0) { throw Closed() } }

    func isClosed(waiting milliseconds: Int32) -> Bool {
        var state = pollfd(fd: socket, events: Self.peerHasClosed, revents: 0)
        return poll(&state, 1, milliseconds) > 0
    }

    /// Returns when the other end is closed, too.
    func closeAndWait() {
        shutdown(socket, Int32(SHUT_WR))
        while (try? read(1 << 16) {}) != nil {}
    }

    private func send(_ kind: Kind, _ bytes: [UInt8]) throws {
        for part in [withUnsafeBytes(of: (kind.rawValue, UInt32(bytes.count))) { Array($0) }, bytes] {
            var rest = part[...]
            while !rest.isEmpty {
                let count = rest.withUnsafeBytes { Glibc.send(socket, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) }
                guard count >= 0 || errno == EINTR else { throw Closed() }
                rest = rest.dropFirst(max(0, count))
            }
        }
    }

    private func read(_ count: Int, _ check: () throws -> Void) throws -> [UInt8] {
        try [UInt8](unsafeUninitializedCapacity: count) { buffer, filled in
            while filled < count {
                try check()
                var state = pollfd(fd: socket, events: Int16(POLLIN), revents: 0)
                guard poll(&state, 1, 100) > 0 else { continue }
                let done = recv(socket, buffer.baseAddress?.advanced(by: filled), count - filled, 0)
                guard done > 0 else { throw Closed() }
                filled += done
            }
        }
    }
}
