// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// The absolute path without symbolic links; nil with `errno` set.
package func realPath(_ path: String) -> String? {
    guard let buffer = realpath(path, nil) else { return nil }
    defer { free(buffer) }
    return String(cString: buffer)
}
