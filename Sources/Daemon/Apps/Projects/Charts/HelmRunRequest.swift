// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import HTTPAPI
internal import Model

/// A Helm command for the node to run.
struct HelmRunRequest: Codable, Sendable {
    static let archiveName: String = "chart.tgz"

    var action: HelmRelease.Action
    /// A URL, an oci:// reference, or a name in `repo`.
    var chart: String?
    var repo: String?
    var version: String?
    /// A packaged chart in Base64, instead of `chart`.
    var archive: String?
    /// YAML. An upgrade applies them over the previous values, unless `resetValues` is set.
    var values: Secret?
    var resetValues: Bool?
    var skipUnsupported: Bool?
    /// The target of a rollback.
    var revision: UInt32?

    var rendersChart: Bool { action == .install || action == .upgrade }

    /// The words after `hivemind`. The values are read from standard input.
    func arguments(for release: ObjectKey, by caller: Caller) throws(Problem) -> [String] {
        var words = ["helm", action.rawValue, "--namespace=\(release.namespace)", "--yes", release.name]
        if action == .rollback, let revision { words.append(String(revision)) }
        guard rendersChart else { return words }
        if action == .upgrade { words.append(resetValues == true ? "--reset-values" : "--reset-then-reuse-values") }
        if skipUnsupported == true { words.append("--skip-unsupported") }
        return words + ["--values=-"] + (try source(for: caller))
    }

    private func source(for caller: Caller) throws(Problem) -> [String] {
        if archive != nil, chart == nil { return ["./\(Self.archiveName)"] }
        guard let chart, archive == nil else { throw Problem(.badRequest, "give either `chart` or `archive`") }
        // The download uses the node's network, which a namespace must not reach.
        guard caller.namespace == nil else {
            throw Problem(
                .forbidden, "\(caller) is limited to a namespace, so the node downloads no chart for it",
                hint: "upload the packaged chart")
        }
        let isURL = ["https://", "http://", "oci://"].contains { (repo ?? chart).hasPrefix($0) }
        let words = [repo.map { "--repo=\($0)" }, version.map { "--version=\($0)" }, chart].compactMap { $0 }
        guard isURL, chart.first?.isLetter == true || chart.first?.isNumber == true,
            words.allSatisfy({ $0.utf8.count <= 2048 && !$0.utf8.contains(0) })
        else {
            throw Problem(
                .badRequest, "invalid chart \(Validation.shown(chart))",
                hint: "give a URL, an oci:// reference, or a name and the URL of its repository")
        }
        return words
    }
}
