// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import Model

/// Options of Docker's log drivers, as a size.
package enum DockerLogOptions {
    /// All files together, or the nearest size there is; nil when neither is said.
    package static func size(maxSize: String?, maxFile: String?) throws(CLIError) -> Int64? {
        guard maxSize != nil || maxFile != nil else { return nil }
        guard let files = Int64(maxFile ?? "1"), files > 0 else {
            throw .usage(
                "invalid max-file `\(maxFile ?? "")`: expected a number of files",
                hint: "use a positive number, such as 3")
        }
        // Docker's word for no limit.
        if maxSize == "-1" { return LogSize.range.upperBound }
        var each = LogSize.usualFileBytes
        if let maxSize { each = try SizeParser.bytes(maxSize, flag: "max-size") }
        let (all, isTooLarge) = each.multipliedReportingOverflow(by: files)
        return isTooLarge ? LogSize.range.upperBound : min(max(all, LogSize.range.lowerBound), LogSize.range.upperBound)
    }

    /// - Parameter words: of `--log-opt`.
    package static func size(_ words: [String]) throws(CLIError) -> Int64? {
        var said: [String: String] = [:]
        for word in words {
            let parts = word.split(separator: "=", maxSplits: 1).map(String.init)
            guard parts.count == 2, ["max-size", "max-file"].contains(parts[0]) else {
                throw .usage(
                    "--log-opt `\(word)`: only the log size can be configured",
                    hint: "use --log-size 50m, or max-size=10m and max-file=5")
            }
            said[parts[0]] = parts[1]
        }
        return try size(maxSize: said["max-size"], maxFile: said["max-file"])
    }
}
