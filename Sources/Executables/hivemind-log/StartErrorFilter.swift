// SPDX-License-Identifier: Apache-2.0

/// Replaces the error of runc, crun or tini that cannot start a container. It quotes the command, with the secrets in it.
struct StartErrorFilter {
    private static let starts: [String] = ["runc create failed: ", "executable file `", "[FATAL tini "]

    /// Nil before the stream's first bytes.
    private var hasFailed: Bool?

    mutating func shown(_ bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        if let hasFailed { return hasFailed ? [] : bytes }
        let isError: Bool = Self.starts.contains { bytes.starts(with: $0.utf8) }
        hasFailed = isError
        return isError
            ? ArraySlice("cannot start the container's command; `hivemind why` shows the cause\n".utf8) : bytes
    }
}
