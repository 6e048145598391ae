// SPDX-License-Identifier: Apache-2.0
internal import CCrashReports
internal import CLI

@main
enum ClientMain {
    static func main() async {
        hm_crash_reports_start()
        await runClientProgram()
    }
}
