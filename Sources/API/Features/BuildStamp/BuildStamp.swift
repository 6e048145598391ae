// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import CBuildStamp
internal import Model

extension VersionView {
    /// The version and the build data of this program. A value that the build did not record is `unknown`.
    package static let thisProgram: VersionView = {
        let stamp: [Substring] = String(cString: hm_build_stamp()).split(separator: "\n")
        let fields: [String] = stamp.count == 3 ? stamp.map(String.init) : ["unknown", "unknown", "Swift"]
        var view: VersionView = VersionView(version: BuildInfo.version, api: BuildInfo.apiVersion)
        (view.commit, view.buildTime, view.compiler) = (fields[0], fields[1], fields[2])
        #if arch(arm64)
            view.platform = "linux/arm64"
        #else
            view.platform = "linux/amd64"
        #endif
        return view
    }()
}
