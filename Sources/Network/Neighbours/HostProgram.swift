// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Programs

/// A program of the host, run in the network namespace of the calling thread: without a shell, with a deadline.
struct HostProgram: Sendable {
    struct Answer: Sendable {
        var status: Int32
        /// What it printed, errors included.
        var text: String
    }

    private static let folders = ["/usr/sbin", "/usr/bin", "/sbin", "/bin", "/usr/local/sbin", "/usr/local/bin"]
    private static let bytesMax = 8 << 20
    private static let limit = Duration.seconds(30)

    let path: String

    /// Nil when the host has none of this name.
    init?(_ name: String) {
        guard let folder = Self.folders.first(where: { access("\($0)/\(name)", X_OK) == 0 }) else { return nil }
        path = "\(folder)/\(name)"
    }

    /// A file that a program finds open.
    struct OpenFile: Sendable {
        var path: String
        /// Under which it does.
        var descriptor: Int32
    }

    /// - Parameter file: opened for reading and writing, without waiting.
    /// - Throws: `.timedOut` when it was ended for taking too long.
    func run(_ arguments: [String], with file: OpenFile? = nil) throws(NetworkError) -> Answer {
        var start = ProgramStart(path, arguments, environment: Self.environment)
        if let file { start.files[file.descriptor] = .path(file.path, flags: O_RDWR | O_NONBLOCK) }
        let outcome: ProgramStart.Outcome?
        do throws(ProgramFault) {
            outcome = try start.run(bytesMax: Self.bytesMax, within: Self.limit)
        } catch { throw .system("cannot run `\(path)`", errno: error.number) }
        guard let outcome else {
            throw NetworkError(
                .timedOut, "`\(path) \(arguments.joined(separator: " "))` did not finish within \(Self.limit)",
                hint: "run the command manually to find the cause")
        }
        return Answer(status: outcome.status, text: outcome.text)
    }

    /// Their words are read here, and some look for further programs.
    private static var environment: [String: String] {
        var environment = ["LC_ALL": "C.UTF-8", "PATH": folders.joined(separator: ":")]
        if let bus = getenv("DBUS_SYSTEM_BUS_ADDRESS") {
            environment["DBUS_SYSTEM_BUS_ADDRESS"] = String(cString: bus)
        }
        return environment
    }

    /// - Throws: `.kernel` with what it said when it failed.
    @discardableResult
    func checked(_ arguments: [String], with file: OpenFile? = nil) throws(NetworkError) -> String {
        let answer = try run(arguments, with: file)
        guard answer.status == 0 else {
            let said = answer.text.split(separator: "\n").joined(separator: "; ").prefix(300)
            throw NetworkError(.kernel, "`\(path) \(arguments.joined(separator: " "))` failed: \(said)")
        }
        return answer.text
    }
}
