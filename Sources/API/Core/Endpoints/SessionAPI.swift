// SPDX-License-Identifier: Apache-2.0
public import Model

/// The endpoints for streams into containers: exec, copy and port forwarding.
public enum SessionAPI {
    // The daemon also checks the right for the purpose that the body names.
    /// Gets 409 if the task is not running, nothing listens on the port, or the output to attach is logged. With
    /// `attach`, `remove=true` deletes the app if the client disconnects first.
    public static let create = Endpoint<SessionRequest, SessionView>(
        .post, "/v1/sessions", access: .write(.exec), group: .sessions, summary: "Open a session to a container",
        query: ["remove"], statuses: [201])
    public static let output = Endpoint<NoBody, RawBody>(
        .get, "/v1/sessions/{id}/output", access: .write(.exec), group: .sessions,
        summary: "Read the output of a session",
        replyType: "application/vnd.hivemind.session")
    /// `end=true` closes the input.
    public static let writeInput = Endpoint<RawBody, SessionInputView>(
        .post, "/v1/sessions/{id}/input", access: .write(.exec), group: .sessions,
        summary: "Write part of a session's input",
        query: ["end"], bodyType: "application/octet-stream")
    public static let streamInput = Endpoint<RawBody, NoBody>(
        .put, "/v1/sessions/{id}/input", access: .write(.exec), group: .sessions,
        summary: "Write all of a session's input",
        bodyType: "application/octet-stream", statuses: [204])
    public static let resize = Endpoint<TerminalSize, NoBody>(
        .post, "/v1/sessions/{id}/resize", access: .write(.exec), group: .sessions,
        summary: "Resize the terminal of a session", statuses: [204])
    public static let signal = Endpoint<SessionSignalRequest, NoBody>(
        .post, "/v1/sessions/{id}/signal", access: .write(.exec), group: .sessions,
        summary: "Send a signal to the process of a session", statuses: [204])
}
