// SPDX-License-Identifier: Apache-2.0
internal import DaemonVerbs

/// The implementation of a `DaemonVerb`. Only `hivemindd` links these conformances.
protocol DaemonTool: DaemonVerb {
    func perform() async throws
}
