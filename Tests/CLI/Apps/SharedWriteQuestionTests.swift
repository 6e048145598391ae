// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Model
import Testing

struct SharedWriteQuestionTests {
    private func scale(_ flags: String..., options: FakeTerminal.Options = .init()) async -> (RunResult, confirmed: Int)
    {
        let app = Sample.app(of: ServiceSpec(name: "web", image: "x"))
        let refusal = Problem(.conflict, "two servers", hint: "run one").because(.sharedWrites)
        let daemon = UpdateTests.daemon(app).on("POST /v1/apps/web/scale", .problem(refusal), .ok(app))
        let result = await hivemind(
            ["app", "scale", "web", "2", "--no-wait"] + flags, daemon: daemon, options: options)
        return (result, daemon.requests.count { $0.headers[SharedWriteConsent.header] != nil })
    }

    @Test func `a script fails unless it passes --yes`() async {
        let (refused, none) = await scale()
        #expect(refused.status == 7 && refused.err.contains("--yes") && none == 0, "\(refused)")
        let (accepted, one) = await scale("--yes")
        #expect(accepted.status == 0 && one == 1, "\(accepted)")
    }

    @Test func `a user at a terminal is asked`() async {
        let (refused, none) = await scale(options: .init(isTTY: true, answers: ["n"]))
        #expect(refused.status == 1 && refused.err.contains("two servers") && none == 0, "\(refused)")
        let (accepted, one) = await scale(options: .init(isTTY: true, answers: ["y"]))
        #expect(accepted.status == 0 && one == 1, "\(accepted)")
    }
}
