// SPDX-License-Identifier: Apache-2.0
internal import CCrashReports
internal import FleetCommands
internal import Glibc

@main
enum FleetMain {
    static func main() async {
        hm_crash_reports_start()
        // A file size limit becomes an error of `write`.
        signal(SIGXFSZ, SIG_IGN)
        // `exit` would take down libcurl while its threads still run. All output is unbuffered.
        _exit(await runFleetProgram(Array(CommandLine.arguments.dropFirst())))
    }
}
