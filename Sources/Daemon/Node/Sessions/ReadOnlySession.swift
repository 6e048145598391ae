// SPDX-License-Identifier: Apache-2.0
package import Model

/// A session that is only read: what it is given goes nowhere.
package protocol ReadOnlySession: ContainerSession {}

extension ReadOnlySession {
    package func write(_ bytes: [UInt8], within limit: Duration) async throws -> Int { bytes.count }
    package func endInput() async throws {}
    package func resize(_ size: TerminalSize) async throws {}
    package func signal(_ signal: String) async throws {}
}
