// SPDX-License-Identifier: Apache-2.0
package import Model

/// The facts about an installation or a workload that policies judge.
package struct AdmissionRequest: Sendable {
    /// A nil field is unknown.
    package struct Weights: Sendable {
        package var model: String?
        package var hub: String?
        package var license: String?
        package var sizeBytes: Int64?

        package init(model: String? = nil, hub: String? = nil, license: String? = nil, sizeBytes: Int64? = nil) {
            self.model = model
            self.hub = hub
            self.license = license
            self.sizeBytes = sizeBytes
        }
    }

    var weights: [Weights]
    var runtime: String?
    /// Full names, such as `docker.io/library/nginx:latest`.
    var images: [String] = []
    /// `Int.max` for all GPUs of a node.
    var gpus: Int = 0
    var privileges: [Privilege] = []

    package init(installing weights: Weights) { self.weights = [weights] }

    /// - Parameters:
    ///   - installed: the installed models whose volumes the service mounts.
    ///   - fullName: adds the default registry and tag to the name of an image.
    package init(running spec: ServiceSpec, installed: [Weights], fullName: (String) -> String) {
        let label: ServedModelLabel? = ServedModelLabel(spec)
        weights = installed
        if let label, label.fetch != nil || installed.isEmpty { weights.append(Weights(model: label.fetch)) }
        runtime = label?.runtime
        images = spec.containers.map { fullName($0.image) }
        privileges = Privilege.allCases.filter { privilege in spec.containers.contains { privilege.isUsed(by: $0) } }
        var counts: [Int] = (spec.resources.reservedDevices ?? []).filter { $0.kind.hasSuffix("/gpu") }.map {
            $0.count ?? $0.names?.count ?? .max
        }
        let devices: Set<String> = Set(spec.containers.flatMap { $0.options?.devices ?? [] }.map(\.source))
        counts += devices.map(Self.gpuCount)
        gpus = counts.reduce(0) { $0 > Int.max - max(0, $1) ? .max : $0 + max(0, $1) }
    }

    private static func gpuCount(ofDevice source: String) -> Int {
        if source.contains("/gpu=") { return source.hasSuffix("=all") ? .max : 1 }
        if source == "/dev/dri" { return .max }
        let stem: Substring = source.prefix { !$0.isNumber }
        return stem.count < source.count && ["/dev/nvidia", "/dev/dri/renderD"].contains(stem) ? 1 : 0
    }
}

extension AdmissionPolicy {
    /// The first rule that the request breaks, as a sentence; nil if it passes.
    package func violation(by request: AdmissionRequest) -> String? { violations(by: request).first }

    /// All rules that the request breaks, except `vulnerabilities`, which needs the digests of the images.
    package func violations(by request: AdmissionRequest) -> [String] {
        var found: [String?] = []
        for weights in request.weights {
            found += [
                models?.violation("model", weights.model, Self.names(ofModel:)),
                hubs?.limited(toHostOf: weights.hub).violation("hub", weights.hub, Self.names(ofHub:)),
                licenses?.violation("license", weights.license) { [$0] },
                sizeViolation(weights.sizeBytes),
            ]
        }
        if let runtime = request.runtime { found.append(runtimes?.violation("runtime", runtime) { [$0] }) }
        found += request.images.map { images?.limited(toHostOf: $0).violation("image", $0, Self.names(ofImage:)) }
        for image in request.images {
            found.append(registries?.violation("registry", RegistryName.of(image: image), Self.names(ofRegistry:)))
            if requireDigest == true, !image.contains("@") {
                found.append("image `\(image)` is not pinned to a digest (NAME@sha256:...)")
            }
        }
        for privilege in request.privileges {
            found.append(privileges?.violation("privilege", privilege.rawValue) { [$0] })
        }
        if let maxGpus, request.gpus > maxGpus {
            let count: String = request.gpus == .max ? "all GPUs" : plural(request.gpus, "GPU")
            found.append("a replica requests \(count), and the limit is \(maxGpus)")
        }
        return found.compactMap { $0 }
    }

    /// The default port and a final dot name the same host, and Docker Hub has several names.
    private static func names(ofRegistry registry: String) -> [String] {
        let host: String = registry.hasSuffix(":443") ? String(registry.dropLast(4)) : registry
        let plain: String = RegistryName.canonical(String("\(host):".replacing(".:", with: ":").dropLast()))
        return [registry, plain] + (plain == RegistryName.hub ? ["index.docker.io", "registry-1.docker.io"] : [])
    }

    private func sizeViolation(_ size: Int64?) -> String? {
        guard let maxSizeBytes else { return nil }
        guard let size else { return "the model's size is limited and is unknown; use `hivemind model install`" }
        return size > maxSizeBytes ? "the model has \(size) bytes, and the limit is \(maxSizeBytes) bytes" : nil
    }

    /// A runtime that downloads a model accepts a tag, and Ollama also the host of the hub.
    private static func names(ofModel model: String) -> [String] {
        let host: String = ["hf.co/", "huggingface.co/"].first { model.lowercased().hasPrefix($0) } ?? ""
        let name: Substring = model.dropFirst(host.count)
        return [model, String(name.prefix { $0 != ":" }), String(name.prefix { $0 != "/" })]
    }

    private static func names(ofHub url: String) -> [String] {
        let parts: [Substring] = url.lowercased().split(separator: "/")
        guard parts.count > 1 else { return [url] }
        // The default port and a final dot name the same host.
        let port: String = parts[0] == "https:" ? ":443" : ":80"
        let host: String = "\(parts[1].hasSuffix(port) ? parts[1].dropLast(port.count) : parts[1]):"
            .replacing(".:", with: ":")
        let plain: String = String(host.dropLast())
        let normal: String = (["\(parts[0])//\(plain)"] + parts.dropFirst(2).map { String($0) }).joined(separator: "/")
        return [url, "\(url)/", String(parts[1]), normal, "\(normal)/", plain]
    }

    /// The registry, and the name with and without its tag. Docker Hub images also have their short names.
    private static func names(ofImage image: String) -> [String] {
        let parts: [Substring] = image.prefix { $0 != "@" }.split(separator: "/")
        var tagged: [[Substring]] = [parts]
        // `docker.io/ghcr.io/app` must not pass for `ghcr.io/app`.
        if parts.count > 2, parts[0] == "docker.io", !parts[1].contains("."), parts[1] != "localhost" {
            tagged.append(Array(parts[1...]))
            if parts.count == 3, parts[1] == "library" { tagged += [[parts[2]], [parts[0], parts[2]]] }
        }
        let untagged: [[Substring]] = tagged.map { name in
            Array(name.dropLast()) + name.suffix(1).map { $0.prefix { $0 != ":" } }
        }
        return [image, String(parts.first ?? "")] + (tagged + untagged).map { $0.joined(separator: "/") }
    }
}

extension AdmissionPolicy.Patterns {
    /// Drops the allowed domains, such as `*.example.com`, that are not the host's. A `*` also matches slashes, so
    /// `other.org/a.example.com` would pass.
    fileprivate func limited(toHostOf address: String?) -> Self {
        func host(_ text: String) -> String {
            let rest: Substring = text.firstRange(of: "://").map { text[$0.upperBound...] } ?? text[...]
            return String(rest.prefix { $0 != "/" && $0 != ":" })
        }
        guard let address else { return self }
        let kept: [String]? = allow?.filter { !host($0).hasPrefix("*.") || Self.match([host($0)], [host(address)]) }
        return Self(allow: kept, deny: deny)
    }

    /// An unknown value is on no list: it fails `allow` and passes `deny`.
    fileprivate func violation(_ kind: String, _ value: String?, _ spellings: (String) -> [String]) -> String? {
        guard let value else { return allow == nil ? nil : "the \(kind) is unknown, and only listed ones are allowed" }
        let names: [String] = spellings(value)
        if Self.match(deny ?? [], names) { return "\(kind) \(Validation.shown(value)) is denied" }
        guard let allow, !Self.match(allow, names) else { return nil }
        return "\(kind) \(Validation.shown(value)) is not on the allow list"
    }
}
