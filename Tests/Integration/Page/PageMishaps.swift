// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

/// What goes wrong around an open page. The app `chat` has no replicas, so that its releases take no time.
extension BlackBox.Page.Ways {
    /// A served model is deactivated and activated; what people write into it, or into a label, turns and colours nothing.
    func serve(_ image: String) async throws {
        try await put(image, limits: "")
        try await go("models")
        try await browser.click("deactivate-model")
        try await browser.click("confirm")
        try await browser.click("activate-model")
        try await shows("deactivate-model", "Deactivate")
        try await isForAll()
        #expect(try await daemon.ask("/v1/apps/chat")["status"].string != "stopped")

        try await go("apps/default/chat/variables")
        try await browser.click("show-values")
        try await shows("variables", "⟨001B⟩[31mred ⟨202E⟩turned")
        let node: String = try await daemon.ask("/v1/status")["node"].string ?? ""
        try await go("nodes/\(node)")
        try await browser.click("add-label")
        try await browser.fill("name", "note")
        try await browser.fill("value", "a\u{202E}b")
        try await browser.click("confirm")
        // It is refused, and the refusal repeats it.
        try await shows("label-form", "a⟨202E⟩b")
        try await browser.press("Escape", code: 27)
    }

    /// Two people change the same app: neither applying nor undoing takes away what the other one did.
    func meet() async throws {
        try await go("apps/default/chat/settings")
        try await browser.click("advanced")
        try await browser.fill("memory", "64Mi")
        try await browser.click("review")
        try await shows("apply", "")
        let image: String = try await daemon.ask("/v1/apps/chat")["image"].string ?? ""
        try await put(image, limits: #""cpu_millis": 500"#)
        try await browser.click("apply")
        try await browser.click("merge")
        try await holds("cpu", "0.5")
        try await browser.click("review")
        try await browser.click("apply")
        try await shows("sentence", "")
        let limits: JSONValue = try await daemon.ask("/v1/apps/chat")["services"][0]["spec"]["resources"]
        expectEqual(limits["cpu_millis"].int, 500)
        expectEqual(limits["memory_bytes"].int, 67_108_864)

        try await browser.click("more")
        try await browser.click("scale")
        try await eventually("it can be undone") { () async throws -> Bool in
            // A message stays while it has the focus.
            let script = """
                (e => e ? (e.focus(), true) : false)([...document.querySelectorAll('[data-test=undo]')]
                  .find(one => one.parentNode.innerText.includes('to 1 replica')))
                """
            return try await browser.run(script).bool == true
        }
        try await send("POST", "/v1/apps/chat/scale", #"{"replicas": 2}"#)
        try await browser.press("Enter", code: 13)
        try await says("has been changed again")
        try await expectEqual(daemon.ask("/v1/apps/chat")["replicas"]["desired"].int, 2)
    }

    /// The page sleeps through a change whose events are no longer kept when it wakes, and its first question is lost.
    func doze() async throws {
        try await go("apps/default/chat")
        try await shows("sentence", "")
        _ = try await browser.run("dispatchEvent(new Event('pagehide'))")
        try await daemon.delete("chat")
        // It takes thousands of changes until a node says so itself.
        let waking = """
            (() => {
              const real = fetch;
              let old;
              window.fetch = async (path, options) => {
                if (!String(path).startsWith('/v1/events')) return real(path, options);
                if (!old) {
                  old = path;
                  throw new TypeError('Failed to fetch');
                }
                return path === old ? new Response('{"code": "compacted"}', { status: 410 }) : real(path, options);
              };
              dispatchEvent(new Event('online'));
            })()
            """
        #expect(try await browser.text("sentence") != nil, "it was awake")
        _ = try await browser.run(waking)
        try await shows("drawer", "was not found in namespace")
        try await shows("link", "Live")
    }

    /// The login of the token `anna` ends while its page is open, and then the daemon crashes under the next one.
    func lose() async throws {
        try await go("")
        try await shows("health", "")
        let tokens: [JSONValue] = try await daemon.ask("/v1/tokens").items
        let token: JSONValue? = tokens.first { $0["name"].string == "anna" }
        try await send("DELETE", "/v1/tokens/\(token?["id"].string ?? "")", nil)
        try await shows("login", "Log in")

        try await browser.open(page: try await daemon.json("ui", "--no-open")["url"].string ?? "")
        try await shows("health", "")
        try await daemon.kill9()
        try await shows("health", "This node is not responding")
        try await shows("link", "Disconnected")
        // After a crash the node serves the page when it is asked to, and knows no earlier login.
        try await daemon.start()
        try await send("POST", "/v1/page/links", nil)
        _ = try await browser.run("dispatchEvent(new Event('online'))")
        try await shows("login", "Log in")
    }

    private func put(_ image: String, limits: String) async throws {
        let body = #"""
            {"services": [{"name": "chat", "image": "\#(image)", "replicas": 0, "resources": {\#(limits)},
              "environment": {"NOTE": "\u001b[31mred \u202eturned"},
              "labels": {"hivemind.model": "{\"runtime\": \"vllm\", \"port\": 8080}"}}]}
            """#
        try await send("PUT", "/v1/apps/chat", body)
    }

    private func send(_ method: String, _ path: String, _ body: String?) async throws {
        let reply = try await daemon.api(method, path, body: body)
        guard reply.status < 300 else { throw TestFailure("\(method) \(path): \(reply.status) \(reply.body)") }
    }

    private func says(_ text: String) async throws {
        try await eventually("a message says `\(text)`") {
            try await browser.run("document.getElementById('toasts').innerText").string?.contains(text) == true
        }
    }
}
