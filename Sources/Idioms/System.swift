// SPDX-License-Identifier: Apache-2.0
public import FoundationEssentials
internal import Glibc

/// The C library's words for a value of `errno`.
public func errorText(_ number: Int32) -> String { String(cString: strerror(number)) }

/// Follows symbolic links.
public func pathExists(_ path: String) -> Bool { FileManager.default.fileExists(atPath: path) }

/// Nil if the file cannot be read.
public func fileContents(_ path: String) -> Data? { FileManager.default.contents(atPath: path) }

/// The names in a directory, in no order. Empty if it cannot be read.
public func directoryEntries(_ path: String) -> [String] {
    (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []
}
