// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
internal import Model
internal import Programs
internal import Synchronization

/// Named pipes of containers that are to be attached to. What comes before somebody does waits in them, also when the
/// container has ended meanwhile; then the container waits.
final class Consoles: Sendable {
    /// So long after its removal, or the start of one that runs once, a container that has ended can still be attached to.
    static let patience = Duration.seconds(60)
    static let taken = RuntimeError(
        .startFailed, "another session is already attached to the container",
        hint: "wait until that session detaches, or run another command in the container with `hivemind exec`")
    private static let names = ["console.in", "console.out", "console.err"]
    private static let bytesMax: Int32 = 1 << 20

    /// Of input, output and error output; open for both directions, so that nothing is lost when the other side closes.
    private let held = Mutex<[ContainerID: [Int32]]>([:])

    /// - Parameter isKept: it is started again when it ends, so it waits for whoever comes; else its input ends when nobody does.
    /// - Returns: paths for containerd.
    func make(
        _ id: ContainerID, in directory: String, hasTerminal: Bool, isKept: Bool
    ) throws(RuntimeError) -> (input: String, output: String, errors: String) {
        let paths = Self.names.map { "\(directory)/\($0)" }
        var files: [Int32] = []
        do throws(RuntimeError) {
            for path in hasTerminal ? Array(paths.dropLast()) : paths {
                unlink(path)
                guard mkfifo(path, 0o600) == 0 else { throw TaskFiles.failure("create", path) }
                let file = Glibc.open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC)
                guard file >= 0 else { throw TaskFiles.failure("open", path) }
                _ = fcntl(file, 1031, Self.bytesMax)
                files.append(file)
            }
        } catch {
            for file in files { close(file) }
            throw error
        }
        let made = files
        held.withLock { $0[id] = made }
        if !isKept { forget(id) }
        return (paths[0], paths[1], hasTerminal ? "" : paths[2])
    }

    /// Whoever has just asked for it may still come for its output.
    func forget(_ id: ContainerID) {
        guard held.withLock({ $0[id] }) != nil else { return }
        Task { [weak self] in
            try? await Task.sleep(for: Self.patience)
            self?.letGo(id)
        }
    }

    private func letGo(_ id: ContainerID) {
        for file in held.withLock({ $0.removeValue(forKey: id) }) ?? [] { close(file) }
    }

    /// Nil for a container without, and for one that ended too long ago.
    /// - Parameter keepsInput: its input does not end with these.
    /// - Throws: when somebody has them already: each would get a part of the output.
    func open(_ id: ContainerID, in directory: String, keepsInput: Bool) throws(RuntimeError) -> PipeSession.Ends? {
        let files = held.withLock { $0[id] }
        func file(_ index: Int, _ mode: Int32) -> Int32 {
            // By descriptor: the name goes with the container.
            let own = files.flatMap { index < $0.count ? "/proc/self/fd/\($0[index])" : nil }
            return Glibc.open(own ?? "\(directory)/\(Self.names[index])", mode | O_NONBLOCK | O_CLOEXEC)
        }
        let output = file(1, O_RDONLY)
        guard output >= 0 else { return nil }
        // Held as long as the descriptor is open, by whoever reads.
        guard FileLock.acquire(output, within: .zero) else {
            close(output)
            throw Self.taken
        }
        defer { if !keepsInput { letGo(id) } }
        return PipeSession.Ends(input: file(0, O_RDWR), output: output, errors: file(2, O_RDONLY))
    }
}
