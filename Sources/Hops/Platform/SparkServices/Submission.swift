// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsCluster
internal import HopsFiles
internal import HopsModel
internal import Programs

/// A program for `spark-submit`.
public struct Submission: Sendable {
    private let file: String
    private let arguments: [String]
    private let options: [String]
    /// Options with files, such as `--jars`.
    private let lists: [(option: String, files: [String])]

    /// - Parameter options: passed on as they are.
    public init(file: String, arguments: [String], options: [String], lists: KeyValuePairs<String, [String]>) throws {
        guard file.hasByteSuffix(".py") || file.hasByteSuffix(".jar") else {
            throw HopsError(.invalid, "cannot submit `\(file)`", hint: "give a .py or .jar file")
        }
        (self.file, self.arguments, self.options) = (file, arguments, options)
        self.lists = lists.map { ($0, $1.flatMap { $0.splitBytes(at: ",") }) }.filter { !$0.1.isEmpty }
        for path in localFiles where !Files.isRegular(path) {
            throw HopsError(.notFound, "cannot submit `\(path)`: there is no such file")
        }
    }

    /// Spark fetches the others, which are URLs.
    var localFiles: [String] { Set([file] + lists.flatMap(\.files)).filter(Self.isLocal).sorted() }

    /// The arguments of `spark-submit`.
    /// - Parameter place: the absolute path at which the driver finds a local file.
    func words(master: String?, place: (String) throws -> String) rethrows -> [String] {
        func located(_ path: String) throws -> String { try Self.isLocal(path) ? place(path) : path }
        var words = (master.map { ["--master", $0] } ?? []) + options
        for (option, files) in lists { words += [option, try files.map(located).joined(separator: ",")] }
        return try words + [located(file)] + arguments
    }

    /// Runs this machine's `spark-submit`, which shares the terminal.
    /// - Parameters:
    ///   - master: nil leaves the choice to Spark's own settings.
    ///   - keepsOutputFree: sends the driver's standard output to standard error.
    /// - Returns: its exit code.
    public func runLocally(master: String?, keepsOutputFree: Bool) throws -> Int32 {
        let python = environmentValue("HOPS_PYTHON").flatMap(Host.program).map(Files.parent)
        let directories = [environmentValue("SPARK_HOME").map { $0 + "/bin" }, python].compactMap(\.self)
        guard let program = (directories.map { $0 + "/spark-submit" } + ["spark-submit"]).compactMap(Host.program).first
        else {
            throw HopsError(
                .notFound, "cannot find `spark-submit` on this machine, or a Spark master that Hivemind runs",
                hint: "run `pip install pyspark`, set SPARK_HOME, give --image, or run `hops spark setup`")
        }
        let words = try words(master: master) { try Files.resolve(Files.parent($0)) + "/" + Self.name(of: $0) }
        // Spark's scripts look for pyspark in the first python3 of PATH.
        let path = python.map { ["env", "PATH=\($0):\(environmentValue("PATH") ?? "/usr/bin:/bin")"] } ?? []
        let start = ProgramStart.command(path + [program] + words, files: keepsOutputFree ? [1: .open(2)] : [:])
        do { return ProgramStart.wait(for: try start.begin()) } catch {
            throw Files.error("start `\(program)`", number: error.number)
        }
    }

    static func name(of path: String) -> String { path.splitBytes(at: "/").last ?? path }

    private static func isLocal(_ path: String) -> Bool { !path.containsBytes("://") && !path.hasBytePrefix("local:/") }
}
