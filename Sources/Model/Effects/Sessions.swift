// SPDX-License-Identifier: Apache-2.0

/// A two-way stream into a running container. One reader and one writer at a time.
///
/// Whoever opened it closes it, whatever happened: that ends a program it started.
public protocol ContainerSession: Sendable {
    /// The next of what comes out, waited for; nil after `.ended`.
    func read() async throws -> SessionOutput?

    /// Gives it input, and waits until some of it is taken, but not longer than `limit`.
    /// - Returns: how many bytes were taken; all of them when nobody reads its input any more.
    func write(_ bytes: [UInt8], within limit: Duration) async throws -> Int

    /// No input follows.
    func endInput() async throws

    func resize(_ size: TerminalSize) async throws

    /// - Parameter signal: name or number.
    func signal(_ signal: String) async throws

    func close() async
}

public enum SessionOutput: Hashable, Sendable {
    case output([UInt8])
    /// Apart from the output only where there is no terminal.
    case errorOutput([UInt8])
    /// Nothing follows. 0...255, 128 + signal when a signal ended it.
    case ended(code: Int)
}

public struct TerminalSize: Hashable, Codable, Sendable {
    public static let most = 10_000

    public var columns: Int
    public var rows: Int

    /// Kept within what a terminal can have: some say 0 when they do not know.
    public init(columns: Int, rows: Int) {
        self.columns = columns <= 0 ? 80 : min(columns, Self.most)
        self.rows = rows <= 0 ? 24 : min(rows, Self.most)
    }

    public init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        self.init(
            columns: try container.decode(Int.self, forKey: .columns),
            rows: try container.decode(Int.self, forKey: .rows))
    }
}

/// What a session is opened for. In JSON an object with one field: `{"run": {"command": ["ls"]}}`.
public enum SessionPurpose: Hashable, Sendable {
    case run(ProgramSpec)
    /// The first process's own output and input, where its service is to be attached to. It ends with the session.
    case attach
    /// The same for whoever comes and goes: it runs on when the session is closed.
    case join
    /// A TCP port it listens on, at its own address.
    case port(UInt16)
    /// The files at a path as a tar stream: that path's last name is the first in it.
    case readFiles(String)
    /// A tar stream whose files are made at a path.
    case writeFiles(FileTarget)
}

extension SessionPurpose: Codable {
    private enum CodingKeys: String, CodingKey { case run, attach, join, port, readFiles, writeFiles }

    public init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        guard container.allKeys.count == 1, let key = container.allKeys.first else {
            throw DecodingError.dataCorrupted(
                .init(
                    codingPath: decoder.codingPath,
                    debugDescription: "expected one of run, attach, join, port, read_files and write_files"))
        }
        switch key {
        case .run: self = .run(try container.decode(ProgramSpec.self, forKey: key))
        case .attach: self = .attach
        case .join: self = .join
        case .port: self = .port(try container.decode(UInt16.self, forKey: key))
        case .readFiles: self = .readFiles(try container.decode(String.self, forKey: key))
        case .writeFiles: self = .writeFiles(try container.decode(FileTarget.self, forKey: key))
        }
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        switch self {
        case .run(let program): try container.encode(program, forKey: .run)
        case .attach: try container.encode(true, forKey: .attach)
        case .join: try container.encode(true, forKey: .join)
        case .port(let port): try container.encode(port, forKey: .port)
        case .readFiles(let path): try container.encode(path, forKey: .readFiles)
        case .writeFiles(let target): try container.encode(target, forKey: .writeFiles)
        }
    }
}

/// A program to run in a container beside its own.
public struct ProgramSpec: Hashable, Codable, Sendable {
    /// Not empty.
    public var command: [String]
    /// A terminal of that size; nil for pipes.
    public var terminal: TerminalSize?
    /// False: its input has ended before it begins.
    public var hasInput: Bool
    /// Added to the container's own.
    public var environment: [String: String]
    /// Nil for the container's.
    public var user: String?
    /// Nil for the container's.
    public var workingDirectory: String?
    /// It goes on by itself, without input and output, and its session ends when it has begun. Nil for no.
    public var isDetached: Bool?

    // Every field but the command may be left out of JSON.
    public init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        command = try container.decode([String].self, forKey: .command)
        terminal = try container.decodeIfPresent(TerminalSize.self, forKey: .terminal)
        hasInput = try container.decodeIfPresent(Bool.self, forKey: .hasInput) ?? false
        environment = try container.decodeIfPresent([String: String].self, forKey: .environment) ?? [:]
        user = try container.decodeIfPresent(String.self, forKey: .user)
        workingDirectory = try container.decodeIfPresent(String.self, forKey: .workingDirectory)
        isDetached = try container.decodeIfPresent(Bool.self, forKey: .isDetached)
    }

    public init(
        command: [String], terminal: TerminalSize? = nil, hasInput: Bool = false, environment: [String: String] = [:],
        user: String? = nil, workingDirectory: String? = nil, isDetached: Bool? = nil
    ) {
        self.command = command
        self.terminal = terminal
        self.hasInput = hasInput
        self.environment = environment
        self.user = user
        self.workingDirectory = workingDirectory
        self.isDetached = isDetached
    }
}

/// What is done with all files of a volume.
public enum FilePurpose: String, Codable, Sendable, CaseIterable {
    case read, write
    /// Read while programs change them, into `firstCopy`. Between nodes, as the next one.
    case copy
    /// Read once more, when nobody changes them: what is in `firstCopy` already comes as links to there.
    case changes

    /// Beside the files of a volume while it is copied.
    public static let firstCopy = ".hivemind-first-copy"
}

extension Runtime {
    /// Opens a stream that every version can read.
    public func openFiles(below directory: String, _ purpose: FilePurpose) async throws -> any ContainerSession {
        try await openFiles(below: directory, purpose, sparse: false)
    }
}

/// Where copied files go, as `cp` understands it: into a directory that is there, else to that very name.
public struct FileTarget: Hashable, Codable, Sendable {
    /// Absolute.
    public var path: String
    /// What is in a directory is copied, not the directory itself.
    public var isContent: Bool
    /// Keeps user and group of what is copied, else it belongs to root.
    public var keepsOwner: Bool

    public init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        path = try container.decode(String.self, forKey: .path)
        isContent = try container.decodeIfPresent(Bool.self, forKey: .isContent) ?? false
        keepsOwner = try container.decodeIfPresent(Bool.self, forKey: .keepsOwner) ?? false
    }

    public init(path: String, isContent: Bool = false, keepsOwner: Bool = false) {
        self.path = path
        self.isContent = isContent
        self.keepsOwner = keepsOwner
    }
}

public struct SessionSpec: Hashable, Codable, Sendable {
    public var container: ContainerID
    /// Of its first process.
    public var pid: Int32
    /// Nil where there is no network.
    public var address: IPv4Address?
    public var purpose: SessionPurpose
    /// With `readFiles`: the client can read sparse files in the tar stream.
    public var sparse: Bool?

    public init(container: ContainerID, pid: Int32, address: IPv4Address?, purpose: SessionPurpose) {
        self.container = container
        self.pid = pid
        self.address = address
        self.purpose = purpose
    }
}
