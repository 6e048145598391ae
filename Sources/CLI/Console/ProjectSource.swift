// SPDX-License-Identifier: Apache-2.0

/// Where a project is read from.
struct ProjectSource: Sendable {
    var files: [String] = []
    var environmentFiles: [String] = []
    var profiles: [String] = []
    var name: String?
    var directory: String?
    /// As `ComposeRequest` has them.
    var namedServices: [String] = []
    var isForNames = false
    var projectDirectory: String?
}
