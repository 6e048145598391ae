// SPDX-License-Identifier: Apache-2.0
internal import CHopsUDF
internal import HopsModel
internal import HopsStorage

/// How a server confines the Python process of one project. sandbox.py applies the settings.
struct PythonSandbox: Hashable, Sendable {
    /// Python needs these to find its packages. All other variables of the server may hold passwords.
    private static let variables: Set<String> = [
        "PATH", "HOME", "LANG", "LC_ALL", "LC_CTYPE", "LD_LIBRARY_PATH", "PYTHONHOME", "PYTHONPATH", "PYTHONUSERBASE",
        "PYTHONNOUSERSITE", "PYENV_ROOT", "PYENV_VERSION", "VIRTUAL_ENV", "CONDA_PREFIX", "OMP_NUM_THREADS",
        "OPENBLAS_NUM_THREADS", "MKL_NUM_THREADS",
    ]
    /// Each thread and each arena reserves address space, which counts towards the memory limit.
    private static let defaults: [String: String] = ["OMP_NUM_THREADS": "1", "MALLOC_ARENA_MAX": "2"]

    let project: String
    private let privatePaths: [String]

    /// Nil if the store's functions run without a sandbox.
    init?(_ store: FeatureStore) {
        guard store.confinesPython else { return nil }
        (project, privatePaths) = (store.project, store.privatePaths)
    }

    func environment(from own: [String: String]) -> [String: String] {
        own.filter { Self.variables.contains($0.key) }.merging(Self.defaults) { given, _ in given }
    }

    /// Must be the first request to the process.
    /// - Parameter inputBytes: the size of the largest file that the process transforms.
    func confine(_ python: PythonProcess, inputBytes: Int64) throws {
        let settings: Value = [
            "private": .list(privatePaths.map(Value.text)),
            "memory": Value(try EngineSettings.bytes(in: "HOPS_UDF_MEMORY") ?? Int64(2 << 30)),
            "output": Value(Int64(1 << 30) + inputBytes * 256),
        ]
        let members: [Value.Member] = [
            .init("source", .text(String(cString: hops_udf_sandbox()))), .init("settings", settings),
        ]
        do {
            _ = try python.request("confine", members, subject: "starting the sandbox for Python functions")
        } catch let error as HopsError where error.code == .invalid {
            throw HopsError(
                .failed, error.message,
                hint: "the sandbox needs Linux 5.13 or later with Landlock; if all users with a write key may run code "
                    + "as the server, start it with --no-python-sandbox or HOPS_PYTHON_SANDBOX=off")
        }
    }
}
