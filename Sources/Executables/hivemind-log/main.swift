// SPDX-License-Identifier: Apache-2.0
import CCrashReports
import Glibc

// The log writer of one container. containerd starts it with the container's output on descriptors 3 and 4 and waits
// until 5 is closed; it lives until both are at their end, whatever becomes of containerd or the daemon.
// The daemon starts it as `hivemind-log await PROGRAM NAME ARGUMENTS`: see `Successor`.

hm_crash_reports_start()
let words = Array(CommandLine.arguments.dropFirst())
if words.first == "await" { Successor.run(Array(words.dropFirst())) }
switch Options.parse(words) {
case .failure(let problem):
    let text = "hivemind-log: \(problem.message)\n"
    // No closure here: its check for the main actor would link the concurrency runtime into every log writer.
    _ = write(2, text, text.utf8.count)
    exit(2)
case .success(let options):
    var capture = Capture(options: options)
    capture.run(stdout: 3, stderr: 4, ready: 5)
}
