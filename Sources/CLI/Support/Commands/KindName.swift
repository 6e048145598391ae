// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import APIModel
internal import Model

/// `deployment/web`, `deployment.apps/web`, `svc/web` and `pod/web.1`, as users of kubectl write names. Here they mean `web` and `web.1`.
package enum KindName {
    /// Of what is an app, its service or a task here.
    private static let kinds: Set = [
        "deployment", "deployments", "deploy", "statefulset", "statefulsets", "sts", "daemonset", "daemonsets", "ds",
        "service", "services", "svc", "pod", "pods", "po",
    ]

    /// - Returns: the words without their kinds, but for `svc/web` where an app is called `svc`: that is its service.
    package static func meant(_ words: [String], _ client: Client) async throws -> [String] {
        var meant: [String] = []
        for word in words {
            let parts = word.parts(between: "/").map(String.init)
            guard parts.count == 2, kinds.contains(withoutGroup(parts[0])), !parts[1].isEmpty,
                try await !isApp(parts[0], client)
            else {
                meant.append(word)
                continue
            }
            meant.append(parts[1])
        }
        return meant
    }

    /// `kubectl get -o name` prints the API group behind the kind.
    package static func withoutGroup(_ kind: String) -> String {
        kind.hasSuffix(".apps") ? String(kind.dropLast(".apps".count)) : kind
    }

    private static func isApp(_ name: String, _ client: Client) async throws -> Bool {
        do {
            _ = try await client.call(AppAPI.get, name)
            return true
        } catch  where error.hasExit(.notFound) {
            return false
        }
    }
}
