// SPDX-License-Identifier: Apache-2.0
internal import CAllocator
internal import CCrashReports
internal import DaemonTools

@main
enum DaemonEntry {
    static func main() async {
        hm_crash_reports_start()
        // Not in the daemon's child processes, which limit the memory of a user's SQL query.
        if CommandLine.arguments.dropFirst().first == "daemon" { hm_sqlite_stop_counting_memory() }
        await runDaemonProgram()
    }
}
