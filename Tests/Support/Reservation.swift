// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// A number that no other test process on this machine gets while this object exists.
///
/// It holds an abstract Unix socket, whose name the kernel gives to one process. `Tests/Harness/reserved.py` uses the same names.
final class Reservation: Sendable {
    let number: Int
    private let descriptor: Int32

    init(_ kind: String, among numbers: [Int]) throws {
        let descriptor = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        let free = numbers.shuffled().first { Self.bind(descriptor, to: "\0hivemind-test/\(kind)/\($0)") }
        guard let free else {
            close(descriptor)
            throw TestFailure("other test runs have reserved every \(kind)")
        }
        self.descriptor = descriptor
        number = free
    }

    deinit { close(descriptor) }

    private static func bind(_ descriptor: Int32, to name: String) -> Bool {
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: name.utf8) }
        let length = socklen_t(MemoryLayout<sa_family_t>.size + name.utf8.count)
        return withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { Glibc.bind(descriptor, $0, length) == 0 }
        }
    }
}
