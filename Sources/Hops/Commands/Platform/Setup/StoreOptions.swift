// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import HopsCluster
internal import HopsFiles
internal import HopsModel
internal import HopsStorage
internal import HopsTerminal

/// The choices of `hops setup`. They are kept in a label of the app, so that an upgrade needs no options.
struct StoreOptions: Codable {
    enum Online: String, Codable, CaseIterable, ExpressibleByArgument { case sqlite, valkey }

    static let label = "hops.setup"

    var online = Online.sqlite
    var readReplicas = 0
    var valkeyImage: String?
    var hasPython = true
    var python: String?
    var packages: [String] = []
    /// The name of a volume, or an absolute path on the node.
    var fileRoot: String?

    /// The store's image: this program, DuckDB, and Python for transformation functions.
    func makeImage() throws -> Image {
        var image = try Image("store")
        try image.addPrograms(["cat"])
        try image.addTree(EngineSettings.program(), as: "/usr/bin/duckdb")
        let program = python ?? environmentValue("HOPS_PYTHON") ?? "python3"
        if hasPython, python != nil || !packages.isEmpty || Host.program(program) != nil {
            let added = try image.addPython(program, packages: packages, optional: ["numpy", "pandas"])
            if !added.contains(where: { $0.hasPrefix("pandas==") }) {
                Output.warn("`\(program)` has no pandas, so the store cannot run Python functions that need it")
            }
        } else if hasPython {
            Output.warn("this machine has no python3, so the store cannot run Python functions")
        }
        for (library, package, product) in [
            ("libpq.so.5", "libpq5", "PostgreSQL"), ("libmariadb.so.3", "libmariadb3", "MySQL"),
        ]
        where try Host.libraries(named: [library]).isEmpty {
            Output.warn("this machine has no \(package), so the store cannot use \(product) connectors")
        }
        try image.addHops()
        image.command = ["hops", "--help"]
        return image
    }

    /// An image of this machine's Valkey. Redis speaks the same protocol, and Debian 12 has only that.
    static func makeValkeyImage() throws -> Image {
        let cache = environmentValue("XDG_CACHE_HOME") ?? environmentValue("HOME").map { $0 + "/.cache" } ?? ""
        let candidates = ["valkey-server", cache + "/hivemind/connector-tools/bin/valkey-server", "redis-server"]
        guard let program = candidates.compactMap(Host.program).first else {
            throw HopsError(
                .notFound, "cannot find `valkey-server` on this machine",
                hint: "install Valkey or Redis, or name an image, such as --valkey-image valkey/valkey:8")
        }
        var image = try Image("valkey")
        try image.addPrograms([program])
        return image
    }
}
