// SPDX-License-Identifier: Apache-2.0
package import Glibc

/// Why the API cannot listen.
package struct APIServerError: Error, CustomStringConvertible {
    package enum Code: String, Sendable { case socketInUse, socketPath, notPermitted, system }
    package var code: Code
    package var message: String
    package var hint: String?
    /// As the kernel gave it.
    package var errno: Int32?

    package init(code: Code, message: String, hint: String? = nil, errno: Int32? = nil) {
        self.code = code
        self.message = message
        self.hint = hint
        self.errno = errno
    }

    package var description: String { hint.map { "\(message)\nhint: \($0)" } ?? message }

    package static func system(_ action: String, _ path: String, _ number: Int32) -> Self {
        let denied = number == EACCES || number == EPERM || number == EROFS
        return Self(
            code: denied ? .notPermitted : .system,
            message: "cannot \(action) `\(path)`: \(errorText(number))",
            hint: denied ? "run as root, or choose writable paths with --socket and --data-dir" : nil,
            errno: number)
    }
}

/// Makes a directory and those above it. No error when it exists.
package func ensureDirectory(_ path: String, mode: mode_t) throws(APIServerError) {
    var status = stat()
    if stat(path, &status) == 0 {
        if status.st_mode & S_IFMT == S_IFDIR { return }
        throw APIServerError.system("use as a directory", path, ENOTDIR)
    }
    if let slash = path.lastIndex(of: "/"), slash != path.startIndex {
        try ensureDirectory(String(path[..<slash]), mode: 0o755)
    }
    if mkdir(path, mode) != 0, errno != EEXIST { throw .system("create directory", path, errno) }
}
