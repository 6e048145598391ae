// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox.Page {
    /// More of what people do, in the browser and on the node that are there already.
    struct Ways {
        let browser: Browser
        let daemon: TestDaemon

        /// A Compose file is dropped with its `.env`; the port of a database that it opens is warned of.
        func drop(_ image: String) async throws {
            try await go("")
            try await shows("health", "")
            let script = """
                (() => {
                  const dataTransfer = new DataTransfer();
                  const text = '{name: dropped, services: {db: {image: "\(image)", ports: ["${PORT}:5432"]}}}';
                  dataTransfer.items.add(new File([text], 'compose.yaml'));
                  dataTransfer.items.add(new File(['PORT=15432'], '.env'));
                  return ['dragover', 'drop'].every(kind => !document.body.dispatchEvent(
                    new DragEvent(kind, { dataTransfer, bubbles: true, cancelable: true })));
                })()
                """
            try await expectEqual(browser.run(script).bool, true, "else the browser leaves the page for the file")
            try await browser.click("review")
            try await shows("plan-sentence", "dropped will have 1 service: db.")
            try await browser.click("apply")
            try await browser.click("open-app")
            try await shows("drawer", "15432")
            let link = try await browser.run("document.querySelector('a[href*=\":15432\"]') === null")
            expectEqual(link.bool, true, "a database port is not a link")

            try await go("network")
            try await shows(
                "exposure", "PostgreSQL is publicly reachable. To restrict it, publish 127.0.0.1:15432:5432")
            try await isForAll()

            // A folder replaces the service, and the page names that loss before the deploy.
            try await go("new/compose")
            try await shows("compose-folder", "")
            let folder = """
                (() => {
                  const text = 'name: dropped\\nservices: {web: {image: "\(image)", env_file: süß/web.env, '
                    + 'x-hivemind: {routes: [{domain: dropped.test, port: 8080}]}}}';
                  const files = Object.entries({ 'compose.yaml': text, 'süß/web.env': 'A=1' }).map(([path, content]) =>
                    Object.defineProperty(new File([content], path), 'webkitRelativePath', { value: `shop/${path}` }));
                  const input = document.querySelector('[data-test=compose-folder]');
                  Object.defineProperty(input, 'files', { value: files });
                  return input.dispatchEvent(new Event('change', { bubbles: true }));
                })()
                """
            _ = try await browser.run(folder)
            try await browser.click("review")
            try await shows("plan-losses", "db")
            try await shows("plan-sentence", "dropped will have 1 service: web.")
            try await browser.click("apply")
            try await eventually("the route exists") {
                try await daemon.cli("route", "ls").checked().stdout.contains("dropped.test")
            }
            try await daemon.delete("dropped")
        }

        /// A release that keeps ending: the page says why, and that the one before is back.
        func fail(with image: String) async throws {
            try await go("apps/default/web/settings")
            try await browser.fill("image", image)
            try await browser.click("review")
            try await shows("plan", "crash")
            try await browser.click("apply")
            try await shows("sentence", "")
            try await shows("drawer", "keeps crashing")
            try await browser.click("tab-releases")
            try await shows("drawer", "Rolled back")
            let current = try await browser.run("document.querySelector('.releases .current')?.innerText").string
            expectEqual(current?.contains("Succeeded"), true, "\(current ?? "none is current")")
            try await browser.click("tab-overview")
            try await shows("sentence", "3 of 3 replicas ready.")
            try await shows("failure", "failed and was rolled back")
            try await browser.click("failed-logs")
            try await shows("log-lines", "database is not reachable")

            try await daemon.cli("app", "deploy", "broken", "--image", image, "--replicas", "2", "--no-wait").checked()
            try await go("apps/default/broken")
            try await shows("cause-log", "database is not reachable")
            try await shows("failure", "Release 1 failed")
            try await eventually("one crash of two replicas is one card") { () async throws -> Bool in
                try await browser.run("document.querySelectorAll('#side .note').length").int == 1
            }
            try await daemon.delete("broken")
        }

        /// What is done by the command line meanwhile.
        func notice(_ image: String) async throws {
            try await go("apps")
            try await shows("apps-list", "web")
            try await daemon.cli("job", "run", "errand", "--image", image, "--", "sh", "-c", "true").checked()
            try await daemon.cli("app", "deploy", "later", "--image", image, "--replicas", "0").checked()
            try await shows("apps-list", "later")
            try await expectEqual(browser.text("apps-list")?.contains("errand"), false, "a job is no app")
            try await daemon.cli("app", "delete", "later", "--yes").checked()
        }

        /// By hand, to a release of one's choice.
        func goBack() async throws {
            try await go("apps/default/web/releases")
            try await eventually("the first release can be had again") {
                let button = "document.querySelector('[data-test=release-1] [data-test=rollback]')"
                return try await browser.run("(e => e ? (e.click(), true) : false)(\(button))").bool == true
            }
            try await browser.click("confirm")
            try await shows("drawer", "Rollback to release 1")
        }

        /// Settings of the cluster and of the browser, and a rule of alerts.
        func adjust() async throws {
            try await go("settings")
            try await browser.click("change-cluster")
            try await browser.fill("down-after", "soon")
            try await browser.click("confirm")
            try await shows("cluster-form", "for example 10s")
            try await browser.fill("down-after", "30s")
            try await browser.click("confirm")
            try await shows("settings-cluster", "30s")
            try await expectEqual(daemon.ask("/v1/cluster")["down_after"].string, "30s")

            try await browser.click("tab-browser")
            try await shows("colours", "dark")
            for theme in ["dark", ""] {
                let script = """
                    (e => (e.value = '\(theme)', e.dispatchEvent(new Event('change')),
                      document.documentElement.dataset.theme ?? ''))(document.querySelector('[data-test=colours]'))
                    """
                try await expectEqual(browser.run(script).string, theme)
            }

            try await go("alerts")
            for isOn in [false, true] {
                try await browser.click("turn-clock_apart")
                try await shows("turn-clock_apart", isOn ? "Disable" : "Enable")
                let rules: [JSONValue] = try await daemon.ask("/v1/alert-rules").items
                let rule: JSONValue? = rules.first { $0["name"].string == "clock_apart" }
                expectEqual(rule?["enabled"].bool, isOn)
            }
        }

        /// On a hub that is one file. Tests/Operations/models/test_model_views.py covers the rest of the Library.
        func searchModels() async throws {
            let address = "http://127.0.0.1:5081"
            let root = daemon.directory.file("hub")
            try await Shell.run(["mkdir", "-p", "\(root)/api"]).checked()
            let models = #"[{"id": "team/Tiny", "pipeline_tag": "chat", "downloads": 7}]"#
            _ = try daemon.directory.write(models, to: "hub/api/models")
            let server = ["python3", "-m", "http.server", "5081", "--bind", "127.0.0.1", "--directory", root]
            let hub = try ChildProcess(daemon.node.prefix + server, log: daemon.directory.file("hub.log"))
            do {
                try await eventually("the hub answers") {
                    let answer: String? = try? await daemon.node.get("\(address)/api/models")
                    return answer?.contains("Tiny") == true
                }
                try await go("library")
                try await shows("library", "")
                _ = try await browser.run("document.querySelector('.library details').open = true")
                // No other hub is ever asked: without words nothing can be sent.
                try await browser.fill("hub", address)
                try await holds("hub", address)
                try await browser.fill("model-words", "tiny")
                try await browser.click("search-models")
                try await shows("library", "team/Tiny")
                try await isForAll()
                try await browser.click("library-card")
                try await browser.click("take-model")
                try await holds("model", "team/Tiny")
                try await holds("install-hub", address)
                try await browser.press("Escape", code: 27)
            } catch {
                try? await hub.kill9()
                throw error
            }
            try await hub.kill9()
        }

        /// A token is made, and whoever logs in with it is offered no more than its role may. The browser stays so.
        func handOver() async throws {
            // A node that is alone has no tokens.
            try await daemon.cli("cluster", "init", "--advertise", TestDaemon.nodeAddress).checked()
            try await browser.open(page: try await daemon.json("ui", "--no-open")["url"].string ?? "")
            try await shows("link", "Live")
            try await go("security")
            try await browser.click("new-token-button")
            try await browser.fill("name", "anna")
            try await browser.click("confirm")
            try await shows("new-token", "hm_")
            let token: String = try await browser.text("new-token") ?? ""
            try await browser.click("confirm")
            try await eventually("it is listed, and shown no more") {
                let page: String = try await browser.run("document.body.innerText").string ?? ""
                return page.contains("anna") && !page.contains(token)
            }

            try await browser.click("account")
            try await shows("account-view", "admin")
            try await browser.click("confirm")
            try await browser.fill("token", token)
            try await browser.click("log-in")
            try await shows("link", "Live")
            let offers = [
                ("settings", "settings-cluster", "30s", "change-cluster"),
                ("settings/quotas", "settings-quotas", "shop", "new-quota"),
                ("settings/logs", "settings-cluster", "30s", "tab-logs"),
                ("alerts", "rule-clock_apart", "Enabled", "turn-clock_apart"),
            ]
            for (place, mark, text, hidden) in offers {
                try await go(place)
                try await shows(mark, text)
                try await expectEqual(browser.text(hidden), nil, "a viewer is offered `\(hidden)`")
            }
        }

        func go(_ place: String) async throws { _ = try await browser.run("location.hash = '#/\(place)'") }

        /// Without a text it only has to be there.
        func shows(_ mark: String, _ text: String) async throws {
            try await eventually("`\(mark)` says `\(text)`") { () async throws -> Bool in
                guard let shown = try await browser.text(mark) else { return false }
                return text.isEmpty || shown.contains(text)
            }
        }

        func holds(_ mark: String, _ value: String) async throws {
            try await eventually("the field `\(mark)` holds `\(value)`") {
                try await browser.run("document.querySelector('[data-test=\(mark)]')?.value").string == value
            }
        }

        func isForAll() async throws {
            try await eventually("it can be used by all") { () async throws -> Bool in
                let barriers = try await browser.barriers()
                guard barriers.isEmpty else { throw TestFailure(barriers) }
                return true
            }
        }
    }
}
