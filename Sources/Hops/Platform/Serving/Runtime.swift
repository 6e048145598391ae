// SPDX-License-Identifier: Apache-2.0
internal import HTTPClient
internal import HopsFeatures
internal import HopsModel

/// Runs one deployment: as local processes, or as an app of a cluster.
protocol Runtime {
    func state() throws -> LiveState
    /// Starts a revision and waits until it serves. If it fails, the revision that was serving continues.
    func apply(_ deployment: Deployment, replacing previous: DeploymentSpec?, timeoutSeconds: Int64) throws
    func start(_ deployment: Deployment, timeoutSeconds: Int64) throws
    func stop() throws
    func delete() throws
    /// - Parameter request: its `url` is only the path.
    func send(_ request: HTTPRequest) throws -> HTTPResponse
    func logs(tail: Int) throws -> [LogLine]
}

struct LogLine {
    /// Nil if there is only one instance, or if the instances share a log.
    var instance: String?
    var text: String
}

public enum DeploymentStatus: String, Codable, Sendable {
    case created = "Created", starting = "Starting", running = "Running", updating = "Updating"
    case idle = "Idle", stopped = "Stopped", failed = "Failed", unknown = "Unknown"
}

struct LiveState {
    var status: DeploymentStatus
    var revision: Int?
    /// These two differ from the record after `hivemind rollback` and after scaling.
    var model: Reference?
    var requested: Int?
    /// So can this, after a rollback.
    var requiresKey: Bool?
    var ready = 0
    /// The URL without a path.
    var address: String?
    var app: String?
    var message: String?
}

/// The input of the runner.
struct Release: Encodable {
    var name: String
    /// Nil for the project that the server was started with.
    var project: String?
    var modelName: String
    var modelVersion: Int
    var script: DeploymentSpec.Script?
    var transformer: DeploymentSpec.Script?
    var keyDigests: [String]?
    var mustPassExample: Bool

    init(_ deployment: Deployment, project: String?, replacing previous: DeploymentSpec?) {
        let spec = deployment.spec
        (name, self.project, modelName, modelVersion) = (deployment.name, project, spec.modelName, spec.modelVersion)
        (script, transformer, keyDigests) = (spec.script, spec.transformer, spec.keyDigests)
        mustPassExample = previous.map { $0.model != spec.model || $0.script != spec.script } ?? false
    }
}

func predictPath(_ name: String) -> String { "/v1/models/\(name):predict" }

func notRunning(_ name: String) -> HopsError {
    HopsError(.conflict, "deployment `\(name)` is not running", hint: "run `hops deployment start \(name)`")
}
