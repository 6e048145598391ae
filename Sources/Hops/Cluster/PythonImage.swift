// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsFiles
internal import HopsModel

extension Image {
    /// Adds a Python of this machine as `python3`, with installed packages and the packages that they require.
    /// - Parameters:
    ///   - python: a path, or a name to look up in PATH.
    ///   - packages: names for pip or for `import`. A missing one is an error.
    ///   - optional: packages that are left out if they are not installed.
    ///   - isSkipped: receives the path on this machine of each file and directory of the packages.
    /// - Returns: `name==version` of each package that was added.
    @discardableResult
    public mutating func addPython(
        _ python: String, packages: [String], optional: [String] = [],
        skipping isSkipped: (String) -> Bool = { _ in false }
    ) throws -> [String] {
        let found = try PythonInstallation(python, packages: packages + optional)
        if let name = packages.first(where: found.missing.contains) {
            throw HopsError(
                .notFound, "the Python package `\(name)` is not installed for `\(python)`",
                hint: "install it with `\(python) -m pip install \(name)`")
        }
        var interpreter = Layer()
        interpreter.add(.file(source: found.executable), at: found.executable)
        for directory in found.standardLibrary {
            let unused = ["site-packages", "dist-packages", "test", "idlelib", "tkinter", "ensurepip", "config-"]
            let prefixes = try unused.map { "\(try Files.resolve(directory))/\($0)" }
            try interpreter.addTree(directory, as: directory) { path in
                path.hasByteSuffix(".opt-1.pyc") || path.hasByteSuffix(".opt-2.pyc")
                    || path.containsBytes("/_tkinter.") || prefixes.contains(where: path.hasBytePrefix)
            }
        }
        if Files.isDirectory("/usr/share/zoneinfo") {
            try interpreter.addTree("/usr/share/zoneinfo", as: "/usr/share/zoneinfo") {
                ["/right", "/posix", "/localtime"].contains(where: $0.hasByteSuffix)
            }
        }
        let settings = "home = \(Files.parent(found.executable))\ninclude-system-site-packages = false\n"
        interpreter.add(.text(settings, isExecutable: false), at: "/opt/python/pyvenv.cfg")
        for name in ["python", "python3"] { interpreter.add(.link(found.executable), at: "/opt/python/bin/\(name)") }
        try append(interpreter)

        var installed = Layer()
        for path in found.paths {
            let name = path.splitBytes(at: "/").last ?? path
            // These packages are known to work without their large test suites.
            let skipsTests = ["pandas", "scipy", "sklearn", "pyarrow"].contains(name)
            try installed.addTree(path, as: "/opt/python/lib/python\(found.version)/site-packages/\(name)") {
                (skipsTests && $0.hasByteSuffix("/tests")) || isSkipped($0)
            }
        }
        try append(installed)
        environment["PYTHONUNBUFFERED"] = "1"
        return found.packages
    }
}

/// Where a Python and its packages are stored.
private struct PythonInstallation: Decodable {
    var executable: String
    var version: String
    var standardLibrary: [String]
    /// The top-level files and directories of the packages.
    var paths: [String]
    var packages: [String]
    var missing: [String]

    init(_ python: String, packages: [String]) throws {
        guard let program = Host.program(python) else {
            throw HopsError(.notFound, "cannot find Python at `\(python)`", hint: "install Python 3.10 or later")
        }
        var output: [UInt8] = []
        let (status, errors) = try ChildProcess.run(
            program, ["-B", "-c", Self.script] + packages, timeout: .seconds(120)
        ) { output += $0 }
        guard status == 0 else {
            throw HopsError(.failed, "cannot inspect `\(program)`: \(errors.splitBytes(at: "\n").last ?? "no output")")
        }
        self = try Value(json: output).decode()
    }

    private static let script = #"""
        import sys
        sys.path[:] = filter(None, sys.path)  # The working directory must not shadow a module.
        import importlib.metadata as metadata, json, os, re, sysconfig

        def find(name):
            try:
                return [metadata.distribution(name)]
            except (metadata.PackageNotFoundError, ValueError):
                return []

        def named(name):
            return find(name) or [d for n in metadata.packages_distributions().get(name, []) for d in find(n)]

        wanted = {name: named(name) for name in sys.argv[1:]}
        queue, versions, paths = sum(wanted.values(), []), {}, set()
        while queue:
            package = queue.pop()
            if package.name in versions:
                continue
            versions[package.name] = package.version
            record = (package.read_text("RECORD") or "").splitlines()
            tops = {re.split("[/,]", line.lstrip('"'))[0] for line in record}
            for top in (package.read_text("top_level.txt") or package.name).split():
                tops |= {top, top + ".py"}
            tops -= {"", ".", "..", "__pycache__"}
            paths |= {path for top in tops if os.path.exists(path := str(package.locate_file(top)))}
            for requirement in package.requires or []:
                if "extra" not in requirement.partition(";")[2]:
                    queue += find(re.match(r"[\w.-]+", requirement)[0])
        base = {"base": sys.base_prefix, "platbase": sys.base_exec_prefix}
        print(json.dumps({
            "executable": os.path.realpath(getattr(sys, "_base_executable", sys.executable)),
            "version": "%d.%d" % sys.version_info[:2],
            "standardLibrary": sorted({
                os.path.realpath(sysconfig.get_path(name, vars=dict(base))) for name in ("stdlib", "platstdlib")
            }),
            "paths": sorted(paths),
            "packages": sorted(f"{name}=={version}" for name, version in versions.items()),
            "missing": [name for name, found in wanted.items() if not found],
        }))
        """#
}
