// SPDX-License-Identifier: Apache-2.0

/// The installation of a model as a job: `qwen3-0-6b.install`. Names of jobs have no dots.
public enum InstallationJob {
    private static let suffix = ".install"

    public static func id(of model: String) -> String { model + suffix }

    /// - Returns: the name of the model; nil for the id of any other job.
    public static func model(of id: String) -> String? {
        guard id.hasSuffix(suffix), id.utf8.count > suffix.utf8.count else { return nil }
        return String(id.dropLast(suffix.count))
    }
}
