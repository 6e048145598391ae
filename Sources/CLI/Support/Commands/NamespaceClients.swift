// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import Console
internal import Synchronization

extension GlobalOptions {
    /// Makes the clients of a command that works in several namespaces. Together they show each warning once.
    /// - Parameter standard: replaces a nil namespace.
    package func clients(standard: String?) -> @Sendable (_ namespace: String?) -> Client {
        let shown: Mutex<Set<String>> = Mutex([])
        let note: @Sendable (String) -> Void = { text in
            if shown.withLock({ $0.insert(text).inserted }) { Terminal.current.note(text) }
        }
        return { namespace in
            let made: Client = self.client(namespace: namespace ?? standard)
            return Client(transport: made.transport, namespace: made.namespace, note: note)
        }
    }
}
