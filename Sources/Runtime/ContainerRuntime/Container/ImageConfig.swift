// SPDX-License-Identifier: Apache-2.0
public import FoundationEssentials
public import Model

/// What an image says about running it: the `config` object of an OCI or Docker image configuration.
public struct ImageConfig: Hashable, Sendable {
    public var entrypoint: [String]
    public var command: [String]
    /// `NAME=value`, in the image's order.
    public var environment: [String]
    /// As Docker writes it: empty, `user`, `uid`, `user:group`.
    public var user: String
    /// Empty means `/`.
    public var workingDirectory: String
    public var stopSignal: String?
    /// `80/tcp`, sorted.
    public var exposedPorts: [String]
    /// Paths the image declares as volumes, sorted.
    public var volumes: [String]
    /// Nil without one, or with one this program cannot read.
    public var health: HealthCheck?

    public init(
        entrypoint: [String] = [],
        command: [String] = [],
        environment: [String] = [],
        user: String = "",
        workingDirectory: String = "",
        stopSignal: String? = nil,
        exposedPorts: [String] = [],
        volumes: [String] = [],
        health: HealthCheck? = nil
    ) {
        self.entrypoint = entrypoint
        self.command = command
        self.environment = environment
        self.user = user
        self.workingDirectory = workingDirectory
        self.stopSignal = stopSignal
        self.exposedPorts = exposedPorts
        self.volumes = volumes
        self.health = health
    }

    /// Reads the whole image configuration document; a document without `config` gives an empty one.
    /// - Throws: `DecodingError` when it is not such a document.
    public init(document: Data) throws {
        let config = try JSONDecoder().decode(Document.self, from: document).config
        self.init(
            entrypoint: config?.Entrypoint ?? [],
            command: config?.Cmd ?? [],
            environment: config?.Env ?? [],
            user: config?.User ?? "",
            workingDirectory: config?.WorkingDir ?? "",
            stopSignal: config?.StopSignal,
            exposedPorts: (config?.ExposedPorts.map { Array($0.keys) } ?? []).sorted(),
            volumes: (config?.Volumes.map { Array($0.keys) } ?? []).sorted(),
            health: config?.Healthcheck?.check
        )
    }

    /// The wire's own names.
    private struct Document: Decodable {
        struct Empty: Decodable {}
        struct Config: Decodable {
            var Entrypoint: [String]?
            var Cmd: [String]?
            var Env: [String]?
            var User: String?
            var WorkingDir: String?
            var StopSignal: String?
            var ExposedPorts: [String: Empty]?
            var Volumes: [String: Empty]?
            var Healthcheck: Healthcheck?
        }
        /// Times in nanoseconds; 0 and absent ones mean Docker's own.
        struct Healthcheck: Decodable {
            var Test: [String]?
            var Interval: Int64?
            var Timeout: Int64?
            var StartPeriod: Int64?
            var Retries: Int?

            var check: HealthCheck? {
                let probe: HealthCheck.Probe
                switch (Test?.first, Test?.dropFirst() ?? []) {
                case ("NONE", _): return HealthCheck(.disabled)
                case ("CMD", let words) where !words.isEmpty: probe = .command(Array(words))
                case ("CMD-SHELL", let words) where !words.isEmpty:
                    probe = .command(["/bin/sh", "-c", words.joined(separator: " ")])
                default: return nil
                }
                func milliseconds(_ time: Int64?, _ standard: Int64) -> Int64 {
                    time.map { $0 / 1_000_000 }.flatMap { $0 > 0 ? min($0, 86_400_000) : nil } ?? standard
                }
                return HealthCheck(
                    probe, intervalMilliseconds: milliseconds(Interval, 30_000),
                    timeoutMilliseconds: milliseconds(Timeout, 30_000),
                    retries: Retries.flatMap { $0 > 0 ? min($0, 1000) : nil } ?? 3,
                    startPeriodMilliseconds: milliseconds(StartPeriod, 0))
            }
        }
        var config: Config?
    }
}

/// An image whose layers are unpacked: all a container needs of it.
public struct UnpackedImage: Hashable, Sendable {
    /// Name of the committed snapshot with every layer.
    public var topChainID: String
    public var config: ImageConfig
}
