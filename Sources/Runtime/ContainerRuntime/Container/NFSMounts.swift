// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
internal import Idioms
internal import Model
internal import Programs
internal import Synchronization

/// Mounts exports for containers, from the network of the node.
///
/// The node has such a mount only until runc has bound it; from then on it is the container's and ends with it, whatever becomes of
/// the daemon. Each call that may wait for a server has a thread of its own, which nobody waits for beyond a deadline.
final class NFSMounts: Sendable {
    /// mount(2); gives 0 or the errno.
    typealias Call = @Sendable (_ source: String, _ point: String, _ flags: UInt, _ options: String) -> Int32

    /// One mount. Letting go of the last hold on it talks to the server: while this lives, that is not left to the container's end.
    final class Mounted: Sendable {
        let point: String
        private let descriptor: Int32

        fileprivate init(point: String) {
            self.point = point
            descriptor = open(point, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        }

        /// Takes it out of the node's sight.
        func detach() { NFSMounts.detach(point) }

        deinit {
            let descriptor = descriptor
            if descriptor >= 0, PlainThread.start({ close(descriptor) }) != 0 { close(descriptor) }
        }
    }

    /// Threads that may wait for one server before further mounts from it fail at once.
    private static let waitingMax = 64

    private let root: String
    /// Nodes of one machine share `root`.
    private let prefix: String
    private let deadline: Duration
    private let call: Call
    private let held = Mutex<[ContainerID: [Mounted]]>([:])
    private let waiting = Mutex<[String: Int]>([:])

    /// - Parameter root: outside of the data directory, so that nothing that measures or deletes that one comes upon a server's files.
    init(
        dataDirectory: String, root: String = "/run/hivemind-nfs", deadline: Duration = .seconds(20), call: Call? = nil
    ) {
        self.root = root
        self.deadline = deadline
        let kernel: Call = { source, point, flags, options in
            Glibc.mount(source, point, "nfs", flags, options) == 0 ? 0 : errno
        }
        self.call = call ?? kernel
        prefix = "\(StableHash.short(dataDirectory))-"
    }

    /// - Returns: the container with its exports as paths of the node, and the mounts, each to be detached once it is made.
    /// - Throws: `mountSourceMissing`; nothing stays mounted then.
    func mount(for given: ContainerSpec) async throws -> (container: ContainerSpec, mounts: [Mounted]) {
        var container = given
        var mounts: [Mounted] = []
        do {
            for entry in given.service.mounts {
                guard let export = entry.export else { continue }
                let mounted = try await mount(NFSRequest(export: export, isReadOnly: entry.readOnly))
                mounts.append(mounted)
                container.mounts.append(
                    ContainerMount(kind: .bind(source: mounted.point), target: entry.target, readOnly: entry.readOnly))
            }
        } catch {
            for mounted in mounts { mounted.detach() }
            throw error
        }
        return (container, mounts)
    }

    func hold(_ mounts: [Mounted], for id: ContainerID) {
        if !mounts.isEmpty { held.withLock { $0[id] = mounts } }
    }

    func release(_ id: ContainerID) { held.withLock { $0[id] = nil } }

    /// What a crash left in the middle of a start. Before any start.
    func removeOrphans() {
        for name in directoryEntries(root) where name.hasPrefix(prefix) {
            Self.detach("\(root)/\(name)")
        }
    }

    // MARK: One mount

    /// Of the thread, the deadline and a cancellation the first one counts.
    private final class Race: Sendable {
        private let outcome = Mutex<Result<Mounted, RuntimeError>?>(nil)

        /// - Returns: the outcome, and whether it is the one that was offered.
        func settle(_ offered: Result<Mounted, RuntimeError>) -> (Result<Mounted, RuntimeError>, isFirst: Bool) {
            outcome.withLock { outcome in
                if let outcome { return (outcome, false) }
                outcome = offered
                return (offered, true)
            }
        }
    }

    func mount(_ request: NFSRequest) async throws -> Mounted {
        let server = request.export.server
        guard count(server, 1) <= Self.waitingMax else {
            count(server, -1)
            throw request.failure(ETIMEDOUT)
        }
        let race = Race()
        let (ended, end) = AsyncStream<Void>.makeStream()
        let status = PlainThread.start { [self] in
            let result = perform(request)
            if !race.settle(result).isFirst, case .success(let late) = result { late.detach() }
            count(server, -1)
            end.finish()
        }
        guard status == 0 else {
            count(server, -1)
            throw RuntimeError(.internal, "cannot start a thread: \(errorText(status))")
        }
        let timer = Task { [deadline] in
            try await Task.sleep(for: deadline)
            end.finish()
        }
        defer { timer.cancel() }
        for await _ in ended {}
        let (result, isGivenUp) = race.settle(.failure(request.failure(ETIMEDOUT)))
        if isGivenUp { try Task.checkCancellation() }
        return try result.get()
    }

    @discardableResult
    private func count(_ server: String, _ change: Int) -> Int {
        waiting.withLock { waiting in
            let count = (waiting[server] ?? 0) + change
            waiting[server] = count == 0 ? nil : count
            return count
        }
    }

    /// Blocks, for minutes where a server is silent.
    private func perform(_ request: NFSRequest) -> Result<Mounted, RuntimeError> {
        guard let address = Self.address(of: request.export.server) else {
            return .failure(
                request.failure(
                    "this node cannot resolve the server's name to an IPv4 address",
                    "use a host name that the nodes can resolve, or an IP address; service names do not work here"))
        }
        let point = "\(root)/\(prefix)\(String(UInt64.random(in: 0...UInt64.max), radix: 16))"
        guard mkdir(root, 0o700) == 0 || errno == EEXIST, mkdir(point, 0o700) == 0 else {
            return .failure(TaskFiles.failure("create directory", point))
        }
        var numbers: [Int32] = []
        for options in request.tries(address: address) {
            let number = call(request.export.source, point, request.flags, options)
            if number == 0 { return .success(Mounted(point: point)) }
            numbers.append(number)
            if !NFSRequest.isOfVersion(number) { break }
        }
        rmdir(point)
        return .failure(request.failure(numbers.first { !NFSRequest.isOfVersion($0) } ?? numbers.first ?? EINVAL))
    }

    private static func detach(_ point: String) {
        // Without a thread it stays until the daemon's next start.
        _ = PlainThread.start {
            umount2(point, Int32(MNT_DETACH))
            rmdir(point)
        }
    }

    /// The kernel resolves no names.
    private static func address(of server: String) -> String? {
        if IPAddress(server) != nil { return server }
        var hints = addrinfo()
        hints.ai_family = AF_INET
        var first: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(server, nil, &hints, &first) == 0 else { return nil }
        defer { freeaddrinfo(first) }
        guard let address = first?.pointee.ai_addr else { return nil }
        let value = address.withMemoryRebound(to: sockaddr_in.self, capacity: 1) { $0.pointee.sin_addr.s_addr }
        return IPv4Address(value: UInt32(bigEndian: value)).description
    }
}
