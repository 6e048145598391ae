// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import Compose
package import Model

extension Project {
    /// Docker keeps the projects `my_shop` and `my-shop` apart, but both have the app name `my-shop`.
    /// - Parameter deployed: the services of that app.
    /// - Throws: `conflict` if they belong to the other project.
    package func checkIsOwner(of deployed: [ServiceSpec]) throws(CLIError) {
        let app: String = ObjectName.make(name)
        let owners: [String] = deployed.compactMap { $0.labels[OriginLabel.compose] }
        // A renamed app has the label of its former name.
        guard !owners.contains(name), let other = owners.first(where: { ObjectName.make($0) == app }) else { return }
        throw CLIError(
            .conflict,
            "app `\(app)` belongs to Compose project `\(other)`, and project `\(name)` would have the same app name",
            hint: "choose another project name with -p; if it is the same project, use -p \(other)")
    }
}
