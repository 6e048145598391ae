// SPDX-License-Identifier: Apache-2.0

/// Where a project is read from.
package struct ProjectSource: Sendable {
    package var files: [String]
    package var environmentFiles: [String]
    package var profiles: [String]
    package var name: String?
    package var directory: String?
    /// As `ComposeRequest` has them.
    package var namedServices: [String]
    package var isForNames: Bool
    package var projectDirectory: String?
    package var environment: String?

    package init(
        files: [String] = [], environmentFiles: [String] = [], profiles: [String] = [], name: String? = nil,
        directory: String? = nil, namedServices: [String] = [], isForNames: Bool = false,
        projectDirectory: String? = nil, environment: String? = nil
    ) {
        self.files = files
        self.environmentFiles = environmentFiles
        self.profiles = profiles
        self.name = name
        self.directory = directory
        self.namedServices = namedServices
        self.isForNames = isForNames
        self.projectDirectory = projectDirectory
        self.environment = environment
    }
}
