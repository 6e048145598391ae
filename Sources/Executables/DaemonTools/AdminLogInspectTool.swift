// SPDX-License-Identifier: Apache-2.0
internal import DaemonVerbs
internal import Model

extension AdminLogInspect: DaemonTool {
    func perform() async throws {
        let output = try options.result()
        let report = try AdminLog.read(options, output, records: records)
        try AdminLog.show(report, output)
    }
}
