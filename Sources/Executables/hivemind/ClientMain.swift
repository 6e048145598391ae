// SPDX-License-Identifier: Apache-2.0
internal import CCrashReports
internal import RootCommand

@main
enum ClientMain {
    static func main() async {
        hm_crash_reports_start()
        await runClientProgram()
    }
}
