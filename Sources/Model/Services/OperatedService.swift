// SPDX-License-Identifier: Apache-2.0
extension ServiceSpec {
    public static let operatorLabel: String = "hivemind.operator"

    /// The operator that assigns roles to the replicas of this service; nil for an ordinary service.
    public var operatorName: String? { labels[Self.operatorLabel] }

    /// The DNS name of the replicas that serve reads.
    public static func readerName(of name: String) -> String { "\(name)-ro" }
}
