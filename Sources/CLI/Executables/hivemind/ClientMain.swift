// SPDX-License-Identifier: Apache-2.0
internal import CLI

@main
enum ClientMain {
    static func main() async { await runClientProgram() }
}
