// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
public import Model
internal import Programs
internal import TaskLogs

// The standard streams of standalone containers. Any number of clients come and go, and the container outlives the daemon.
extension ContainerdRuntime {
    private var clientRoot: String { "\(configuration.dataDirectory)/attached" }

    func clientDirectory(_ task: TaskID) -> String { "\(clientRoot)/\(task.raw)" }

    /// Also works before the container starts.
    /// - Parameter patienceSeconds: how long the container waits for a client that reads nothing.
    public func attachOutput(of task: TaskID, patienceSeconds: UInt8) throws -> AttachedOutput {
        // The last client to leave removes the directory, perhaps just now.
        try (try? AttachedOutput(in: clientDirectory(task), patienceSeconds: patienceSeconds))
            ?? AttachedOutput(in: clientDirectory(task), patienceSeconds: patienceSeconds)
    }

    /// A session without output, for the input and the terminal size of a running container. Only `endInput` ends the input.
    public func attachInput(of id: ContainerID, pid: Int32) -> any ContainerSession {
        let path: String = OpenTerminal.path(in: files.directory(id)) + ".in"
        let program: ExecutedProgram = ExecutedProgram(client: client, container: id, name: "", pid: pid)
        return PipeSession(
            PipeSession.Ends(
                input: Glibc.open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC), output: -1,
                process: ExecutedProgram.end(of: pid)),
            PipeSession.Peer(endInput: program.endInput, resize: program.resize))
    }

    /// containerd gives a container with a log program no input. So this one gets named pipes, and the daemon starts its log program.
    /// - Parameter held: receives writing ends. Closing them after the start ends the log program if the start has failed.
    func makePipes(for container: ContainerSpec, holding held: inout [Int32]) throws(RuntimeError)
        -> (input: String, output: String, errors: String)
    {
        let stem: String = OpenTerminal.path(in: files.directory(container.id))
        let paths: [String] = ["\(stem).in", "\(stem).stdout", "\(stem).stderr"]
        for path in paths where mkfifo(path, 0o600) != 0 && errno != EEXIST { throw TaskFiles.failure("create", path) }
        let size: LogSize = LogSize(container.service.options?.logSize)
        let start: ProgramStart = ProgramStart(
            logProgram,
            [
                "path", logStore.path(task: container.task, attempt: container.attempt), "max_bytes",
                "\(size.fileBytes)", "files", "\(size.files)", "clients", clientDirectory(container.task),
            ],
            files: [
                3: .path(paths[1], flags: O_RDONLY | O_NONBLOCK), 4: .path(paths[2], flags: O_RDONLY | O_NONBLOCK),
                5: .nothing,
            ], company: .session)
        held += paths.dropFirst().map { Glibc.open($0, O_RDWR | O_NONBLOCK | O_CLOEXEC) }
        let pid: Int32
        do throws(ProgramFault) { pid = try start.begin() } catch {
            throw RuntimeError(.internal, "cannot start `\(logProgram)`: \(error)")
        }
        _ = PlainThread.start { [weak self] in
            self?.shelter(pid)
            _ = ProgramStart.wait(for: pid)
        }
        return (paths[0], paths[1], paths[2])
    }

    /// Removes the pipes that the clients of a killed daemon have left.
    func removeClientPipes() {
        for task in TaskLogStore.entries(of: clientRoot) ?? [] {
            let directory: String = "\(clientRoot)/\(task)"
            for name in TaskLogStore.entries(of: directory) ?? [] { unlink("\(directory)/\(name)") }
            rmdir(directory)
        }
    }
}
