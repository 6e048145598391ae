// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// Facts about this process that POSIX offers no portable way to read.
package enum ThisProcess {
    /// The path of the running program, with symbolic links resolved.
    package static var executablePath: String? {
        var buffer = [CChar](repeating: 0, count: Int(PATH_MAX))
        let count = readlink("/proc/self/exe", &buffer, buffer.count)
        guard count > 0 else { return nil }
        return String(utf8: buffer[..<count].map { UInt8(truncatingIfNeeded: $0) })
    }

    package static func ignores(_ signal: Int32) -> Bool {
        var action = sigaction()
        return sigaction(signal, nil, &action) == 0
            && unsafeBitCast(action.__sigaction_handler.sa_handler, to: Int.self)
                == unsafeBitCast(SIG_IGN, to: Int.self)
    }
}
