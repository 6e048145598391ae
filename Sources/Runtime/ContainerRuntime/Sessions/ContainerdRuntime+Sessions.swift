// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import ContainerdAPI
internal import CoreFoundation
internal import Glibc
internal import Logging
public import Model
internal import Workers

extension ContainerdRuntime {
    public func open(_ given: SessionSpec) async throws -> any ContainerSession {
        let session = try await located(given)
        return switch session.purpose {
        case .run(let program): try await run(program, in: session)
        case .attach: try attach(session, isPassing: false)
        case .join: try attach(session, isPassing: true)
        case .port(let port): try await ContainerPort.connect(to: port, of: session.pid, at: session.address)
        case .readFiles(let path): try ContainerFiles(pid: session.pid).reading(path, sparse: session.sparse == true)
        case .writeFiles(let target): try ContainerFiles(pid: session.pid).writing(target)
        }
    }

    public func openFiles(below directory: String, _ purpose: FilePurpose, sparse: Bool) throws -> any ContainerSession
    {
        let files = ContainerFiles(below: directory)
        return switch purpose {
        case .read: try files.reading("/", sparse: sparse)
        case .write: try files.writing(FileTarget(path: "/", isContent: true, keepsOwner: true))
        case .copy: try files.reading("/", (.first, copies.begin(directory, for: Worker.share)), sparse: sparse)
        case .changes: try files.reading("/", (.second, copies.end(directory)), sparse: sparse)
        }
    }

    /// The output and input of a container's own process.
    /// - Parameter isPassing: it goes on without the session; else it ends with it.
    private func attach(_ session: SessionSpec, isPassing: Bool) throws -> any ContainerSession {
        let directory = files.directory(session.container)
        var found = try OpenTerminal.open(in: directory)
        let isPassing = isPassing || found != nil
        let isLogged = found != nil
        if found == nil { found = try consoles.open(session.container, in: directory, keepsInput: isPassing) }
        // Without a log to follow, the client gets the output from the log program.
        if found == nil, files.logSize(of: session.container).fileBytes == 0, let (task, _) = session.container.parts {
            return try attachOutput(of: task, patienceSeconds: 5)
        }
        guard var ends = found else {
            throw RuntimeError(
                .startFailed,
                "cannot attach to the container: its main process has no input, and its output goes to the "
                    + "log",
                hint: "follow the log with `hivemind logs -f`, or run a command in the container with `hivemind "
                    + "exec`")
        }
        ends.process = ExecutedProgram.end(of: session.pid)
        let (client, id) = (client, session.container)
        let program = ExecutedProgram(client: client, container: id, name: "", pid: session.pid)
        let attached = PipeSession(
            ends,
            PipeSession.Peer(
                // Whoever comes next has something to say, too.
                endInput: { if !isPassing { try await program.endInput() } }, resize: program.resize,
                signal: program.signal,
                exitCode: {
                    var request = Containerd_Services_Tasks_V1_GetRequest()
                    request.containerID = id.raw
                    // The record goes when its node has seen the end; the task's state says the code then.
                    return Int((try? await client.call(TasksRPC.get, request))?.process.exitStatus ?? 0)
                },
                end: { [self] in
                    if !isPassing { try? await stop(id, signal: "SIGHUP", timeoutMilliseconds: 5_000) }
                }))
        if isLogged { return attached }
        do throws(RuntimeError) {
            let terminal = ends.errors < 0 ? OpenTerminal.path(in: directory) : nil
            return LoggedSession(attached, try logWriter(of: id, terminal: terminal))
        } catch {
            log.warning("cannot log container output", metadata: ["container": "\(id)", "error": "\(error)"])
            return attached
        }
    }
}
