// SPDX-License-Identifier: Apache-2.0
internal import CCrashReports
internal import DaemonTools

@main
enum DaemonEntry {
    static func main() async {
        hm_crash_reports_start()
        await runDaemonProgram()
    }
}
