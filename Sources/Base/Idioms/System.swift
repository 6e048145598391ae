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

/// Creates a directory and its missing parents.
public func createDirectories(_ path: String) throws {
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
}

/// Deletes a file or a tree, for a caller that can go on if it stays.
public func removeIfPossible(_ path: String) { try? FileManager.default.removeItem(atPath: path) }
