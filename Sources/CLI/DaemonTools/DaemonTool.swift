// SPDX-License-Identifier: Apache-2.0

/// The implementation of a `DaemonVerb`. Only `hivemindd` links these conformances.
protocol DaemonTool: DaemonVerb {
    func perform() async throws
}
