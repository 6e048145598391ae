// SPDX-License-Identifier: Apache-2.0
package import Model

/// A session that passes what it is given on to another one.
package protocol WrappingSession: ContainerSession {
    var base: any ContainerSession { get }
}

extension WrappingSession {
    package func write(_ bytes: [UInt8], within limit: Duration) async throws -> Int {
        try await base.write(bytes, within: limit)
    }

    package func endInput() async throws { try await base.endInput() }
    package func resize(_ size: TerminalSize) async throws { try await base.resize(size) }
    package func signal(_ signal: String) async throws { try await base.signal(signal) }
}
