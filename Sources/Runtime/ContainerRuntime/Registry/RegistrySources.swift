// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Glibc
internal import HTTPClient
internal import Idioms
internal import Model
internal import Synchronization

/// How registries and their mirrors are reached on this node: found out once, remembered for minutes or until it fails.
final class RegistrySources: Sendable {
    typealias Source = RegistrySettings.Source

    struct Way: Hashable, Sendable {
        /// `https://host:port`
        var base: String
        var trust: HTTPRequest.Trust
        /// Until a connection stands, names included.
        var connect: Duration

        var isPlain: Bool { base.hasPrefix("http://") }
    }

    private struct State {
        var ways: [Source: (way: Way, until: ContinuousClock.Instant)] = [:]
        /// Mirrors that failed, and when they are asked again.
        var resting: [Source: ContinuousClock.Instant] = [:]
    }

    /// A closure that is directly in a `Mutex` is wrapped once more on every access.
    private struct Logins: Sendable { var source: LoginSource = { _, _ in nil } }

    static let connectLimit = Duration.seconds(30)
    /// There is another source to ask.
    private static let mirrorConnectLimit = Duration.seconds(2)
    private static let memory = Duration.seconds(300)
    private static let rest = Duration.seconds(60)
    private static let waysMax = 1000

    let settings: RegistrySettings
    private let http: HTTPClient
    private let restricted: HTTPClient
    /// Of Docker: a directory for each `host[:port]` with authorities in it.
    private let certificates: String
    private let state = Mutex(State())
    private let logins: Mutex<Logins> = Mutex(Logins())

    init(http: HTTPClient, settings: RegistrySettings, certificates: String = "/etc/docker/certs.d") {
        self.http = http
        restricted = http.avoidingLocalAddresses()
        self.settings = settings
        self.certificates = certificates
    }

    var loginSource: LoginSource { logins.withLock { $0 }.source }

    func useLogins(_ source: @escaping LoginSource) { logins.withLock { $0.source = source } }

    /// For every request on behalf of a source, including those for its tokens. `way(to:)` guards a local host itself.
    func client(for source: Source) -> HTTPClient {
        settings.avoidsLocalAddresses(source) && !RegistryName.isLocal(source.host) ? restricted : http
    }

    /// Only a trusted caller can give a namespace its first login for a local registry, so that login is a permission.
    private func permitsLocal(_ source: Source) async -> Bool {
        if ImageCaller.isTrusted { return true }
        let registry = ScopedName(owner: source.owner, name: source.host).description
        return (try? await RegistryLogin.$isExact.withValue(true) { try await loginSource(registry, nil) }) != nil
    }

    /// Mirrors that are worth asking now, in their order.
    func mirrors(of registry: String) -> [Source] {
        let mirrors = settings.sources(of: registry).filter(\.isMirror)
        guard !mirrors.isEmpty else { return [] }
        return state.withLock { state in mirrors.filter { state.resting[$0].map { $0 <= .now } ?? true } }
    }

    /// It is left alone for a minute.
    func rest(_ mirror: Source) { state.withLock { $0.resting[mirror] = .now + Self.rest } }

    /// It did not work: the next request finds out anew.
    func forget(_ source: Source) { state.withLock { $0.ways[source] = nil } }

    /// - Throws: `registryUnreachable` when an authority that is to be believed cannot be read.
    func way(to source: Source) async throws(ImageError) -> Way {
        if let owner = source.owner, settings.avoidsLocalAddresses(source), RegistryName.isLocal(source.host),
            await !permitsLocal(source)
        {
            throw ImageError(
                .registryDenied,
                "namespace `\(owner)` may not use registry \(source.host): it is a loopback or link-local address",
                hint:
                    "import the image, or ask an admin to allow the registry: hivemind daemon --insecure-registry \(source.host)"
            )
        }
        if let known = state.withLock({ $0.ways[source] }), known.until > .now { return known.way }
        let address = Self.address(of: source.host)
        let trust = try trust(in: source.host)
        var scheme = source.scheme
        if scheme == nil { scheme = await speaksTLS(address) ? .https : .http }
        let way = Way(
            base: "\(scheme == .http ? "http" : "https")://\(address)", trust: trust,
            connect: source.isMirror ? Self.mirrorConnectLimit : Self.connectLimit)
        // Whoever was cancelled has found out nothing.
        if Task.isCancelled { return way }
        state.withLock { state in
            if state.ways.count >= Self.waysMax { state.ways = [:] }
            state.ways[source] = (way, .now + Self.memory)
        }
        return way
    }

    /// Docker Hub is reached at another host than it is named by.
    private static func address(of host: String) -> String {
        host == RegistryName.hub ? "registry-1.docker.io" : host
    }

    private func speaksTLS(_ address: String) async -> Bool {
        // Some servers wait for the end of a line that a greeting in TLS does not have.
        let limit = RegistryName.isLoopback(address) ? Duration.seconds(3) : .seconds(10)
        let request = HTTPRequest(
            url: "https://\(address)/v2/", limits: HTTPLimits(connect: limit, total: limit * 2),
            followsRedirects: false, trust: .unverified)
        do throws(HTTPError) {
            _ = try await http.stream(request)
            return true
        } catch {
            // Then plain http says what is wrong, if something is.
            return false
        }
    }

    // MARK: Authorities

    /// Whom to believe about a host: the system's authorities, and with them those that were named for it.
    func trust(in host: String) throws(ImageError) -> HTTPRequest.Trust {
        let host = RegistryName.canonical(host)
        guard settings.isChecked(host) else { return .unverified }
        var own = ""
        for file in [settings.authorities[host]].compactMap({ $0 }) + Self.authorities(in: "\(certificates)/\(host)") {
            guard let data = fileContents(file) else {
                throw ImageError(
                    .registryUnreachable, "cannot read `\(file)`, the CA certificate of registry \(host)",
                    hint: "check the file and its permissions; see --registry-ca of `hivemind daemon`")
            }
            own += String(utf8: data) + "\n"
        }
        return own.isEmpty ? .system : .authorities(own + Self.systemAuthorities())
    }

    /// `*.crt`, sorted; none where there is no such directory.
    private static func authorities(in directory: String) -> [String] {
        guard access(directory, R_OK) == 0,
            let names = try? FileManager.default.contentsOfDirectory(atPath: directory)
        else { return [] }
        return names.filter { $0.hasSuffix(".crt") }.sorted().map { "\(directory)/\($0)" }
    }

    /// PEM; empty where the system has none. Where distributions keep them: Debian, Red Hat, SUSE, Alpine.
    private static func systemAuthorities() -> String {
        let named = getenv("SSL_CERT_FILE").map { String(cString: $0) } ?? ""
        let sources = [
            named, "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem",
            "/etc/ssl/cert.pem",
        ]
        for path in sources where !path.isEmpty {
            if let data = fileContents(path) { return String(utf8: data) }
        }
        return ""
    }
}
