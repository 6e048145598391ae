// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Idioms
package import Model
internal import Programs

/// The files of a hub. Commands on the same machine read its address and admin token here.
package struct DataDirectory: Sendable {
    package let path: String

    package init(_ path: String) { self.path = path }

    package var databasePath: String { "\(path)/fleet.db" }
    package var adminTokenPath: String { "\(path)/admin-token" }
    /// A running hub locks this file and writes its URL into it.
    private var lockPath: String { "\(path)/lock" }

    /// Creates the directory, and keeps other hubs out of it until this process ends.
    /// - Returns: a function that publishes the hub's URL.
    package func lock() throws(Problem) -> @Sendable (String) -> Bool {
        umask(0o077)
        do { try createDirectories(path) } catch {
            throw Problem(.internal, "cannot create the directory \(path)", hint: "check the path and its permissions")
        }
        let descriptor = open(lockPath, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw failure("open", lockPath) }
        guard lockf(descriptor, F_TLOCK, 0) == 0 else {
            throw Problem(.conflict, "another hub is using \(path)", hint: "stop it, or use another --data-dir")
        }
        guard ftruncate(descriptor, 0) == 0 else { throw failure("write", lockPath) }
        return { url in write(descriptor, url, url.utf8.count) == url.utf8.count }
    }

    /// The URL of the hub that runs in this directory. A dead hub's port may belong to another program by now.
    package func runningURL() throws(Problem) -> String? {
        let descriptor = open(lockPath, O_RDONLY | O_CLOEXEC)
        if descriptor < 0, errno == ENOENT { return nil }
        guard descriptor >= 0 else { throw failure("open", lockPath) }
        defer { close(descriptor) }
        var bytes = [UInt8](repeating: 0, count: 256)
        guard lockf(descriptor, F_TEST, 0) != 0, case let count = read(descriptor, &bytes, bytes.count), count > 0
        else { return nil }
        return String(utf8: bytes[..<count])
    }

    /// - Returns: whether the token is new.
    package func ensureAdminToken() throws(Problem) -> Bool {
        guard access(adminTokenPath, F_OK) != 0 else { return false }
        do { try replaceFile(adminTokenPath, with: "hmfa_\(randomText(bytes: 32))\n".utf8) } catch {
            if error.verb == "create" { throw failure("create", error.path, error.number) }
            throw failure("write", adminTokenPath, error.number)
        }
        return true
    }

    private func failure(_ verb: String, _ file: String, _ number: Int32 = errno) -> Problem {
        Problem(
            .internal, "cannot \(verb) \(file): \(errorText(number))",
            hint: "check the disk and the permissions of \(path)")
    }
}
