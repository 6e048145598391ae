// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model

// Containers outlive an upgrade, so a replica runs the tools of any release until `ToolsUpdate` has replaced it.
// Those of 0.3.0 report neither `tools` nor `hasData`, and know only the database's own bucket. Those before 0.5.0
// need the long lease, and send no headers to sign.
extension DatabaseState {
    static func oldTools(_ view: DatabaseView) -> Problem {
        Problem(
            .conflict, "the replicas of database `\(view.name)` still run the tools of an earlier version",
            hint: "try again when they have been replaced; `\(view.infoCommand)` shows them")
    }
}
