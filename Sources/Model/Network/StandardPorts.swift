// SPDX-License-Identifier: Apache-2.0

/// Ports a node listens at unless it is told others.
public enum StandardPorts {
    /// TCP, for people and programs, and for machines that want to join.
    public static let api: UInt16 = 4483
    /// TCP, for the other nodes.
    public static let peers: UInt16 = 4484
    /// UDP, for what other nodes have encrypted.
    public static let encrypted: UInt16 = 4486
}
