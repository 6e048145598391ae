// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import FoundationEssentials
internal import Model

/// Finds out which authority vouches for a cluster, before anything secret is said to it.
public struct ClusterAuthority: Sendable {
    /// PEM of everything the cluster believes.
    public var certificates: String
    /// Of the one that was pinned.
    public var digest: String

    /// Asks the cluster without trusting it, and takes only an authority with the expected digest.
    /// - Parameters:
    ///   - digest: hexadecimal; nil takes what is there, if `accept` does.
    ///   - remote: creates the transport to the nodes.
    ///   - accept: is shown the digest when none is expected.
    public static func fetch(
        _ addresses: [String], digest: String?, remote: (Context) -> any Transport = { RemoteTransport($0) },
        accept: (String) throws -> Void
    ) async throws -> ClusterAuthority {
        var context = Context(name: "new", addresses: addresses, digest: "")
        let offered = try await list(remote(context))
        guard !offered.isEmpty else {
            throw CLIError(
                .general, "\(addresses[0]) returned no CA certificate",
                hint: "run `hivemind cluster status` on that machine to check that it is a node of a cluster")
        }
        let digests = try offered.map { pem in
            do { return try AuthorityPin.digest(of: pem) } catch {
                throw CLIError(.general, "cannot read the CA certificate of \(addresses[0]): \(error)")
            }
        }
        if let digest {
            guard let index = digests.firstIndex(of: digest) else {
                throw CLIError(
                    .authentication,
                    "\(addresses[0]) is not the expected cluster: its CA certificate has the digest \(digests[0])",
                    hint: "check the address and --ca-digest; no credentials were sent")
            }
            context.authority = offered[index]
            context.digest = digest
        } else {
            try accept(digests[0])
            context.authority = offered[0]
            context.digest = digests[0]
        }
        // Again, now over a trusted connection: while an authority is being exchanged the cluster has two.
        let all = try await list(remote(context))
        return ClusterAuthority(certificates: all.joined(separator: "\n"), digest: context.digest)
    }

    /// Of a file with PEM.
    public static func read(_ text: String, from path: String) throws(CLIError) -> ClusterAuthority {
        do {
            return ClusterAuthority(certificates: text, digest: try AuthorityPin.digest(of: text))
        } catch {
            throw .usage("\(path) contains no valid certificate: \(error)", hint: "use a certificate in PEM format")
        }
    }

    private static func list(_ transport: any Transport) async throws -> [String] {
        let client = Client(transport: transport, namespace: nil)
        let answer = try await client.call(SecurityAPI.authority)
        return answer.value.authorities
    }
}
