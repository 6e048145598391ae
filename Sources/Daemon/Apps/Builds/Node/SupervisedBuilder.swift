// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Model
internal import Programs

/// A running builder for the supervisor. The next build starts its successor.
struct SupervisedBuilder: SupervisedProgram {
    let name: String = "the builder"
    let builder: WarmBuilder
    let dockerd: ProcessIdentity?

    func process() async -> ProcessIdentity? { dockerd }

    /// The list of images needs the builder's own containerd too.
    func answers() async -> Bool {
        await builder.connect()?.answers("GET /images/json HTTP/1.1\r\nHost: builder\r\n\r\n") == true
    }

    func replace(_ process: ProcessIdentity) async {
        builder.fail(
            Problem(.runtimeUnavailable, "the builder was not responding, and was stopped", hint: "build again"))
        // The job's first process notices that, and ends the others.
        process.send(SIGKILL)
    }

    func refresh(_ process: ProcessIdentity) async { builder.endWhenIdle() }
}
