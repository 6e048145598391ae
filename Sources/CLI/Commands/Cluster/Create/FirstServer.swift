// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import BaseText
internal import Model

/// The server that creates the cluster. It stores all that a second run needs, so the client can be killed at any time.
enum FirstServer {
    /// A file in the data directory, with the ID of the cluster that `cluster create` started or joined there.
    static let marker: String = "created-cluster"

    /// Returns while the node is still restarting.
    static func initialize(_ machine: Machine, _ request: ClusterInitRequest) async throws -> ClusterInitView {
        // A node keeps its cluster ID when it initializes a cluster.
        let id: String = try await machine.remote.call(ClusterAPI.get).value.id
        try await mark(machine, cluster: id)
        return try await machine.remote.call(ClusterAPI.initialize, body: request).value
    }

    /// Every server gets the marker, so that any of them can stand in for a first one that has died.
    static func mark(_ machine: Machine, cluster id: String) async throws {
        let script = #"""
            echo \#(id.singleQuoted) | $sudo sh -c 'cat >"$1" && sync "$1"' sh "$data/\#(marker)" ||
                fail 1 "cannot write to $data" 'free up disk space'
            say written
            """#
        _ = try await SSHSession(machine.destination, script: MachineFacts.prelude + script).next()
    }

    /// The API returns the code only once, and that reply can be lost. The code is the cluster's key in groups of four
    /// letters, and root can read the key. Nil if the node does not hold it.
    static func recoveryCode(_ destination: SSHDestination) async throws -> String? {
        let script = #"say "$($sudo cat "$data/identity/cluster.key" 2>/dev/null | fold -w 4 | paste -sd -)""#
        let code: String = try await SSHSession(destination, script: MachineFacts.prelude + script).next()
        return code.isEmpty ? nil : code.printable
    }
}
