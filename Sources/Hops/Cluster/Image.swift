// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsFiles
internal import HopsModel

/// A container image of files from this machine. Each `add` call makes a layer, which a node stores only once.
public struct Image {
    /// A reserved domain: no registry can have this name.
    public static let registry = "hops.invalid"

    public let name: String
    public var command: [String] = []
    public var environment = ["PATH": "/opt/python/bin:/usr/bin", "HOME": "/tmp", "LANG": "C.UTF-8"]
    var layers: [Layer] = []

    /// An image with `sh`, the users root and app (65534), and this machine's CA certificates.
    /// - Parameter name: lower-case letters, digits and hyphens.
    public init(_ name: String) throws {
        self.name = name
        var layer = Layer()
        layer.add(.directory(mode: 0o1777), at: "/tmp")
        layer.add(.link("usr/bin"), at: "/bin")
        layer.add(.file(source: try Files.resolve("/bin/sh")), at: "/usr/bin/sh")
        for (path, text) in [
            "/etc/passwd": "root:x:0:0::/tmp:/bin/sh\napp:x:65534:65534::/tmp:/bin/sh\n",
            "/etc/group": "root:x:0:\napp:x:65534:\n", "/etc/nsswitch.conf": "hosts: files dns\n",
        ] { layer.add(.text(text, isExecutable: false), at: path) }
        for path in [
            "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/usr/lib/locale/C.utf8",
        ]
        where Files.exists(path) {
            try layer.addTree(path, as: path) { _ in false }
        }
        // glibc loads these on first use.
        for path in try Host.libraries(named: ["libnss_dns.so.2", "libnss_files.so.2", "libgcc_s.so.1"]) {
            layer.add(.file(source: path), at: path)
        }
        try append(layer)
    }

    /// Adds programs to /usr/bin, with their libraries.
    /// - Parameter names: paths, or names to look up in PATH.
    public mutating func addPrograms(_ names: [String]) throws {
        var layer = Layer()
        for name in names {
            guard let path = Host.program(name) else {
                throw HopsError(.notFound, "cannot find the program `\(name)`", hint: "install it on this machine")
            }
            try layer.addProgram(path, named: name.splitBytes(at: "/").last ?? name)
        }
        try append(layer)
    }

    /// Adds this program as `hops`, and the libraries that it loads on first use if they are installed.
    public mutating func addHops() throws {
        try addLibraries(["libcurl.so.4", "libcurl-gnutls.so.4", "libpq.so.5", "libmariadb.so.3", "librdkafka.so.1"])
        // MySQL's default authentication method is a plugin.
        for library in try Host.libraries(named: ["libmariadb.so.3"]) {
            let plugins = Files.parent(try Files.resolve(library)) + "/libmariadb3/plugin"
            if Files.isDirectory(plugins) { try addTree(plugins, as: plugins) }
        }
        // iconv loads a module for each `--encoding`.
        for library in try Host.libraries(named: ["libc.so.6"]) {
            let modules: String = Files.parent(try Files.resolve(library)) + "/gconv"
            let wanted: [String] = ["/gconv-modules", "/UTF-", "/CP125"]
            guard Files.isDirectory(modules) else { continue }
            try addTree(modules, as: modules) { path in !wanted.contains(where: path.containsBytes) }
        }
        var layer = Layer()
        try layer.addProgram("/proc/self/exe", named: "hops")
        try append(layer)
    }

    /// Adds those of the shared libraries that are installed, such as `libpq.so.5`.
    public mutating func addLibraries(_ names: [String]) throws {
        var layer = Layer()
        for path in try Host.libraries(named: names) { layer.add(.file(source: path), at: path) }
        try append(layer)
    }

    /// Adds a file or a directory, and the libraries that its programs need.
    /// - Parameter isSkipped: receives each path on this machine.
    public mutating func addTree(
        _ source: String, as target: String, skipping isSkipped: (String) -> Bool = { _ in false }
    ) throws {
        var layer = Layer()
        try layer.addTree(source, as: target, skipping: isSkipped)
        try append(layer)
    }

    public mutating func addText(_ text: String, as path: String, isExecutable: Bool = false) {
        var layer = Layer()
        layer.add(.text(text, isExecutable: isExecutable), at: path)
        layers.append(layer)
    }

    mutating func append(_ layer: Layer) throws {
        var layer = layer
        try layer.addDependencies()
        if !layer.entries.isEmpty { layers.append(layer) }
    }
}

extension Layer {
    fileprivate mutating func addProgram(_ path: String, named name: String) throws {
        let (source, target) = (try Files.resolve(path), "/usr/bin/\(name)")
        // A program that finds its libraries relative to its own path must keep that path.
        let keepsPath = try Host.dependencies(of: [source]).contains { $0.hasBytePrefix(Files.parent(source) + "/") }
        if keepsPath { add(.link(source), at: target) }
        add(.file(source: source), at: keepsPath ? source : target)
    }
}
