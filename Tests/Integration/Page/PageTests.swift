// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    /// The web page in a real browser, on a real node.
    @Suite struct Page {
        @Test func `people log in by a link and look after an app without a command line`() async throws {
            try await withNode("page") { daemon, registry in
                let image = try await registry.push(.hello)
                try await daemon.cli("app", "deploy", "web", "--image", image, "--replicas", "2").checked()
                let link = try await daemon.json("ui", "--no-open")["url"].string ?? ""
                let browser = try Browser(in: daemon.node, directory: daemon.directory)
                do {
                    try await Self.walk(browser, daemon, from: link)
                    try await Self.hurry(browser)
                    try await Self.bring(browser, image)
                    try await Self.keep(browser, daemon, image)
                    try await Self.watch(browser, daemon)
                    try await Self.reach(browser)
                    try await Self.look(browser)
                    let ways = Ways(browser: browser, daemon: daemon)
                    try await ways.drop(image)
                    try await ways.fail(with: try await registry.push(.crash))
                    try await ways.notice(image)
                    try await ways.adjust()
                    try await ways.searchModels()
                    try await ways.serve(image)
                    try await ways.meet()
                    try await ways.doze()
                    try await Self.empty(browser)
                    try await ways.goBack()
                    try await ways.handOver()
                    try await ways.lose()
                } catch {
                    let shown = try? await browser.run("document.body.innerText").string
                    await browser.close()
                    throw TestFailure("\(error); the page says: \(shown ?? "nothing")")
                }
                await browser.close()
            }
        }

        /// Why it is quick: of a long list only the rows in sight are there, nothing of the page comes twice, and the
        /// overview asks for nothing but its lists.
        private static func hurry(_ browser: Browser) async throws {
            func holds(_ what: String, _ script: String) async throws {
                try await eventually(what) { try await browser.run(script).bool == true }
            }
            let address = try await browser.run("location.origin").string ?? ""
            let many = """
                const early = document.querySelector('script[src$="early.js"]').src;
                import(early.replace('early.js', 'base/state.js')).then(state => {
                  const app = state.all('app')[0];
                  for (let n = 0; n < 1000; n += 1) state.keep('app', { ...app, name: `many-${n}` });
                  location.hash = '#/apps';
                })
                """
            _ = try await browser.run(many)
            try await holds(
                "a thousand apps have some fifty rows",
                """
                (rows => rows.length > 10 && rows.length < 80 && rows[0].parentNode.clientHeight > 30000)(
                  document.querySelectorAll('[data-test=apps-list] .space > .row'))
                """)
            _ = try await browser.run("window.isOld = true")
            try await browser.open(page: "\(address)/")
            try await holds(
                "it is loaded anew", "!window.isOld && document.querySelector('[data-test=health]') !== null")
            let sent = """
                performance.getEntriesByType('resource')
                  .filter(one => one.name.includes('/page/') && one.transferSize > 0).map(one => one.name).join(' ')
                """
            try await expectEqual(browser.run(sent).string, "", "came again")

            try await holds(
                "its stream tells the rest",
                """
                import(document.querySelector('script[src$="early.js"]').src.replace('early.js', 'base/state.js'))
                  .then(({ known }) => Boolean(known.cluster?.leader && known.status?.node && known.alerts && known.use
                    && document.querySelector('[data-test=timeline] li')))
                """)
            let asked = """
                performance.getEntriesByType('resource').map(one => one.name)
                  .filter(name => /v1.(status|cluster|alerts|timeline|metrics)/.test(name)).join(' ')
                """
            try await expectEqual(browser.run(asked).string, "", "was asked for")
        }

        /// An app comes by its Compose file, and a secret that nobody sees again.
        private static func bring(_ browser: Browser, _ image: String) async throws {
            func shows(_ mark: String, _ text: String) async throws {
                try await eventually("`\(mark)` says `\(text)`") {
                    try await browser.text(mark)?.contains(text) == true
                }
            }
            _ = try await browser.run("location.hash = '#/new/compose'")
            try await browser.fill(
                "compose-text", "{name: shop, services: {api: {image: \"\(image)\", tty: true, env_file: a.env}}}")
            try await browser.click("continue")
            try await shows("form-error", "only the Compose file was uploaded")
            try await browser.fill(
                "compose-text", "{name: shop, services: {api: {image: \"\(image)\", dns: 127.0.0.1}}}")
            try await browser.click("continue")
            try await browser.click("review")
            try await shows("plan-findings", "is skipped")
            try await browser.click("apply")
            try await browser.click("open-app")
            try await shows("sentence", "1 of 1 replica ready.")

            _ = try await browser.run("location.hash = '#/secrets'")
            try await browser.click("new-secret")
            try await browser.fill("name", "door")
            try await browser.fill("data", "open sesame")
            try await browser.click("confirm")
            try await shows("drawer", "Unused")
            try await expectEqual(browser.run("document.body.innerHTML.includes('sesame')").bool, false)

            // What is new takes the place of nothing.
            _ = try await browser.run("location.hash = '#/settings/quotas'")
            for isKnown in [false, true] {
                try await browser.click("new-quota")
                try await browser.fill("namespace", "shop")
                try await browser.fill("apps", "5")
                try await browser.click("confirm")
                if isKnown {
                    try await shows("quota-form", "This name is already in use")
                } else {
                    try await eventually("it is kept") {
                        try await browser.run("document.querySelector('dialog') === null").bool == true
                    }
                }
            }
        }

        /// An app comes by the form, with data that is backed up and put back.
        private static func keep(_ browser: Browser, _ daemon: TestDaemon, _ image: String) async throws {
            func shows(_ mark: String, _ text: String) async throws {
                try await eventually("`\(mark)` says `\(text)`") {
                    try await browser.text(mark)?.contains(text) == true
                }
            }
            _ = try await browser.run("location.hash = '#/apps'")
            try await browser.click("deploy")
            try await browser.click("tab-image")
            try await browser.fill("image", image)
            try await browser.fill("name", "store")
            try await browser.click("mounts-add")
            try await browser.fill("mounts.0.source", "data")
            try await browser.fill("mounts.0.target", "/data")
            for mark in ["review", "apply", "open-app"] { try await browser.click(mark) }
            try await shows("sentence", "1 of 1 replica ready.")
            try await daemon.cli("exec", "store", "--", "sh", "-c", "printf kept > /data/note").checked()

            let backups = daemon.directory.file("backups")
            try await Shell.run(["mkdir", backups]).checked()
            _ = try await browser.run("location.hash = '#/volumes/default/data'")
            try await browser.click("back-up")
            // What opens a repository is typed unseen.
            try await browser.fill("directory", "restic:/mnt/restic")
            try await browser.fill("repository-password", "open sesame")
            let password = try await browser.run("document.querySelector('[data-test=repository-password]').type")
            expectEqual(password.string, "password")
            try await browser.fill("directory", backups)
            try await browser.click("confirm")
            try await browser.click("restore")
            try await browser.click("confirm")
            try await shows("toast", "from the backup")
            try await shows("files", "note")
            _ = try await browser.run("location.hash = '#/apps/default/store'")
            try await browser.click("tab-files")
            try await shows("mounted", "data is mounted at /data")
            try await shows("files", "note")
        }

        /// Output is followed, searched and saved.
        private static func watch(_ browser: Browser, _ daemon: TestDaemon) async throws {
            let saved = daemon.directory.file("saved")
            try await Shell.run(["mkdir", saved]).checked()
            try await browser.save(in: saved)
            _ = try await browser.run("location.hash = '#/apps/default/store/logs'")
            try await eventually("the first line is there") {
                try await browser.text("log-lines")?.contains("listens on 8080") == true
            }
            // What comes while it is open; it is text, and turns nothing.
            let said = "printf 'late <b>bold</b> \\342\\200\\256turned\\n' > /proc/1/fd/1"
            try await daemon.cli("exec", "store", "--", "sh", "-c", said).checked()
            try await eventually("a line comes by itself") {
                try await browser.text("log-lines")?.contains("late <b>bold</b> ⟨202E⟩turned") == true
            }
            // Of what moves a terminal's cursor or names its window nothing is left; a colour stays one.
            let escaped = "printf '\\033[2J\\033]0;named\\007in \\033[31mred\\033[0m\\010\\n' > /proc/1/fd/1"
            try await daemon.cli("exec", "store", "--", "sh", "-c", escaped).checked()
            try await eventually("a line has its colour and nothing else") {
                try await browser.text("log-lines")?.contains("in red⟨0008⟩") == true
            }
            let red = try await browser.run("document.querySelector('[data-test=log-lines] .ink1')?.textContent")
            expectEqual(red.string, "red")
            try await expectEqual(browser.text("log-lines")?.contains("named"), false)
            try await browser.fill("log-search", "BOLD")
            let lines = "[...document.querySelectorAll('[data-test=log-lines] p')].length"
            try await eventually("only what is searched is left") { try await browser.run(lines).int == 1 }
            try await browser.click("log-save")
            try await eventually("the whole log is in a file") {
                let text = try await Shell.run(["cat", "\(saved)/store.log"]).checked().stdout
                return text.contains("listens on 8080") && text.contains("late <b>bold</b>")
            }
            _ = try await browser.run("location.hash = '#/volumes/default/data'")
            try await browser.click("download")
            try await eventually("one file of a volume is there") {
                try await Shell.run(["cat", "\(saved)/note"]).stdout == "kept"
            }
        }

        /// Nothing needs a mouse or good eyes: each view by the rules, then windows and lists by keys alone.
        private static func reach(_ browser: Browser) async throws {
            let places = [
                "", "alerts", "checkup", "logs", "apps", "apps/default/web", "apps/default/web/logs",
                "apps/default/web/timeline",
                "apps/default/web/releases", "apps/default/web/shell", "apps/default/web/settings", "new/compose",
                "jobs",
                "schedules", "volumes", "volumes/default/data", "secrets", "secrets/default/door", "configs", "images",
                "models", "weights", "library", "registries", "network", "routes", "nodes", "security",
                "security/certificates", "settings/hub", "settings/gpus",
                "settings", "settings/quotas", "settings/logs", "settings/browser", "security/audit",
                "apps/default/store/files",
            ]
            for _ in ["light", "dark"] {
                for place in places {
                    _ = try await browser.run("location.hash = '#/\(place)'")
                    try await eventually("`\(place)` stands and can be used by all") {
                        let isThere = "document.querySelector('#main .wait, #side .wait') === null"
                        guard try await browser.run(isThere).bool == true else { return false }
                        let barriers = try await browser.barriers()
                        guard barriers.isEmpty else { throw TestFailure(barriers) }
                        return true
                    }
                }
                try await browser.click("theme")
            }

            func holds(_ what: String, _ script: String) async throws {
                try await eventually(what) { try await browser.run(script).bool == true }
            }
            _ = try await browser.run("location.hash = '#/apps'")
            try await holds(
                "the list takes the focus",
                "document.querySelector('.rows')?.focus(), document.activeElement.matches('.rows')")
            try await browser.press("Enter", code: 13)
            try await holds("what is opened has the focus", "document.activeElement.matches('aside h2')")
            try await browser.press("Escape", code: 27)
            try await holds("the list has it back", "document.activeElement.matches('.rows')")
            try await browser.press("k", code: 75, control: true)
            try await holds("there is a field", "document.activeElement.matches('[data-test=find-field]')")
            try await browser.type("new secret")
            try await browser.press("Enter", code: 13)
            try await holds("a window takes the focus", "document.activeElement.matches('dialog [data-test=name]')")
            try await browser.press("Escape", code: 27)
            try await holds("the list has it back", "document.activeElement.matches('.rows')")
            try await browser.press("k", code: 75, control: true)
            try await holds("there is a field", "document.activeElement.matches('[data-test=find-field]')")
            try await browser.type("door")
            try await holds(
                "a secret is found", "document.querySelector('[data-test=found] span')?.textContent === 'door'")
            try await browser.press("Enter", code: 13)
            try await holds("it is opened", "location.hash === '#/secrets/default/door'")
        }

        /// A node gives its replicas away and takes them again.
        private static func empty(_ browser: Browser) async throws {
            func shows(_ text: String) async throws {
                try await eventually("the node is `\(text)`") {
                    try await browser.text("drawer")?.contains(text) == true
                }
            }
            _ = try await browser.run("location.hash = '#/nodes'")
            // The previous list stays on the page until the next frame, so the link must be that of a node.
            let link = "document.querySelector('.space > .row a[href^=\"#/nodes/\"]')"
            try await eventually("the node is listed") {
                try await browser.run("(e => e ? (e.click(), true) : false)(\(link))").bool == true
            }
            try await browser.click("drain")
            try await browser.click("confirm")
            try await shows("Drained")
            try await browser.click("uncordon")
            try await shows("Ready")
        }

        private static func walk(_ browser: Browser, _ daemon: TestDaemon, from link: String) async throws {
            func shows(_ mark: String, _ text: String) async throws {
                try await eventually("`\(mark)` says `\(text)`") {
                    try await browser.text(mark)?.contains(text) == true
                }
            }
            func go(_ place: String) async throws { _ = try await browser.run("location.hash = '\(place)'") }
            try await browser.open(page: link)
            try await shows("health", "Everything is healthy")
            try await shows("link", "Live")
            // Nothing of it was refused by its own policy, and no script failed.
            try await expectEqual(browser.run("location.pathname").string, "/")

            try await go("#/apps/default/web")
            try await shows("sentence", "2 of 2 replicas ready.")
            try await browser.click("more")
            try await browser.click("scale")
            try await browser.click("undo")
            try await shows("toast", "Scaling web to 2 replicas")
            try await shows("sentence", "2 of 2 replicas ready.")
            try await browser.click("more")
            try await browser.click("scale")
            try await shows("sentence", "3 of 3 replicas ready.")
            try await expectEqual(daemon.runningTasks("web").count, 3)

            try await go("#/apps/default/web/shell")
            try await browser.click("open-shell")
            try await eventually("there is a prompt") { try await browser.text("terminal")?.contains("#") == true }
            try await browser.type("echo $((6*7))")
            try await browser.press("Enter", code: 13)
            try await shows("terminal", "42")

            // Names and words of users stay text.
            let hostile = "<img src=x onerror=document.title='broken'>"
            try await daemon.cli("app", "update", "web", "--env", "NOTE=\(hostile)", "--label", "note=\(hostile)")
                .checked()
            try await go("#/apps/default/web/settings")
            try await shows("review", "")
            try await expectEqual(browser.run("document.title").string?.contains("broken"), false)

            // A browser is known by its cookie and by what our page keeps: neither is enough.
            try await expectEqual(browser.run("document.cookie").string, "")
            try await expectEqual(browser.run("location.href").string?.contains("login"), false)
            for request in ["'/v1/apps/web/stop', {method: 'POST'}", "'/v1/apps'"] {
                try await expectEqual(browser.run("fetch(\(request)).then(r => r.status)").int, 403)
            }
            for place in ["http://127.0.0.1:4480/v1/apps", link] {
                let curl = ["curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", place]
                try await expectEqual(Shell.run(daemon.node.prefix + curl).stdout, "401", "a link is good once")
            }
        }
    }
}
