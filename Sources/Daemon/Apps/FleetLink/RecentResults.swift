// SPDX-License-Identifier: Apache-2.0
internal import FleetProtocol

/// The latest results with their output, which the replicated records leave out.
struct RecentResults: Sendable {
    private static let countMax: Int = 5000
    private static let bytesMax: Int = 16 << 20

    private var results: [String: CommandResult] = [:]
    private var order: [String] = []
    private var bytes: Int = 0

    subscript(id: String) -> CommandResult? { results[id] }

    mutating func add(_ result: CommandResult, of id: String) {
        guard results[id] == nil else { return }
        results[id] = result
        order.append(id)
        bytes += result.output?.utf8.count ?? 0
        while order.count > Self.countMax || bytes > Self.bytesMax {
            bytes -= results.removeValue(forKey: order.removeFirst())?.output?.utf8.count ?? 0
        }
    }
}
