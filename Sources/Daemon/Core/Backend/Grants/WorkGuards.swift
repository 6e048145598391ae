// SPDX-License-Identifier: Apache-2.0
package import HTTPAPI
package import Model
package import Store

/// The guards of a request, for features that check their stored work inside a read.
extension StateView {
    package func permit(_ caller: Caller, _ access: ChangeImpact.Access, in namespace: String) throws {
        guard caller.isRestricted else { return }
        try Workloads(self, namespace: namespace, caller: caller).judge(access, deployed: [])
    }

    /// - Parameter action: completes "may not".
    package func permit(_ caller: Caller, dataOf volume: ObjectKey, to action: String) throws {
        try Authorization.judge(caller, .write, .volume, namespace: volume.namespace)
        try Authorization.require(.secret, of: caller, to: action)
        guard caller.isRestricted else { return }
        try Workloads(self, namespace: volume.namespace, caller: caller).judge(volume: volume.name, action)
    }
}
