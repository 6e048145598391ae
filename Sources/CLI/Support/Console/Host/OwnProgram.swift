// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import Glibc

/// The program that this process runs.
package enum OwnProgram {
    /// The path of its file, with symbolic links resolved.
    package static func path() throws(CLIError) -> String {
        guard let path = ThisProcess.executablePath else {
            throw CLIError(.general, "cannot find the path of this executable")
        }
        return path
    }

    /// Calls `execv`, and returns `errno` if that fails.
    /// - Parameter words: the path of the program, then its arguments.
    package static func replace(with words: [String]) -> Int32 {
        // Dispatch's worker threads block nearly all signals, and the new program would inherit the mask.
        var (none, before) = (sigset_t(), sigset_t())
        sigemptyset(&none)
        pthread_sigmask(SIG_SETMASK, &none, &before)
        let arguments: [UnsafeMutablePointer<CChar>?] = words.map { strdup($0) } + [nil]
        execv(words[0], arguments)
        let number = errno
        for argument in arguments { free(argument) }
        pthread_sigmask(SIG_SETMASK, &before, nil)
        return number
    }
}
