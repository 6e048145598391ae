// SPDX-License-Identifier: Apache-2.0
internal import CLI

@main
enum DaemonEntry {
    static func main() async { await runDaemonProgram() }
}
