// SPDX-License-Identifier: Apache-2.0
internal import Foundation
internal import Glibc

/// A real Chromium without a window, driven as its developer tools do it: JSON over two pipes.
public actor Browser {
    private let process: ChildProcess
    private let input: Int32
    private let output: Int32
    private var received: [UInt8] = []
    private var next = 0
    private var session: String?

    /// - Parameter node: in whose network it is.
    public init(in node: TestNamespace, directory: TemporaryDirectory, width: Int = 1280) throws {
        let ends = ["browser.in", "browser.out"].map { directory.file($0) }
        for path in ends where mkfifo(path, 0o600) != 0 {
            throw TestFailure("cannot make \(path): \(String(cString: strerror(errno)))")
        }
        // For both directions, so that neither end waits for the other to open it.
        (input, output) = (
            Glibc.open(ends[0], O_RDWR | O_CLOEXEC), Glibc.open(ends[1], O_RDWR | O_CLOEXEC | O_NONBLOCK)
        )
        let words = [
            "\(Repository.root)/Tests/Harness/chromium",
            "--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run",
            "--remote-debugging-pipe", "--window-size=\(width),900", "--user-data-dir=\(directory.file("browser"))",
        ]
        process = try ChildProcess(
            node.prefix + ["bash", "-c", "exec \"$@\" 3<'\(ends[0])' 4>'\(ends[1])'", "bash"] + words,
            environment: ["HOME": directory.path, "TMPDIR": directory.path], log: directory.file("browser.log"))
    }

    public func close() async {
        try? await process.kill9()
        Glibc.close(input)
        Glibc.close(output)
    }

    /// Goes to a page and waits until it stands.
    public func open(page url: String) async throws {
        if session == nil {
            let target = try await call("Target.createTarget", ["url": "about:blank"])["targetId"].string ?? ""
            session = try await call("Target.attachToTarget", ["targetId": target, "flatten": true])["sessionId"].string
        }
        _ = try await call("Page.navigate", ["url": url])
        try await eventually("the page stands") { try await run("document.readyState").string == "complete" }
    }

    /// Value of an expression in the page. A click there is one of a person: without, a page may save one file and no other.
    public func run(_ script: String) async throws -> JSONValue {
        let result = try await call(
            "Runtime.evaluate",
            ["expression": script, "returnByValue": true, "awaitPromise": true, "userGesture": true])
        guard result["exceptionDetails"].isNull else {
            throw TestFailure("`\(script)`: \(result["exceptionDetails"]["exception"]["description"])")
        }
        return result["result"]["value"]
    }

    /// What the page saves goes there without a question.
    public func save(in directory: String) async throws {
        _ = try await call("Browser.setDownloadBehavior", ["behavior": "allow", "downloadPath": directory])
    }

    /// Text of the first element with that mark; nil when there is none.
    public func text(_ mark: String) async throws -> String? {
        try await run("document.querySelector('[data-test=\"\(mark)\"]')?.innerText").string
    }

    public func click(_ mark: String) async throws {
        try await eventually("`\(mark)` can be clicked") {
            try await run(
                "(e => e && !e.disabled && e.ariaBusy !== 'true' ? (e.click(), true) : false)"
                    + "(document.querySelector('[data-test=\"\(mark)\"]'))"
            )
            .bool == true
        }
    }

    /// As if it was typed, into the element that has the focus.
    public func type(_ text: String) async throws { _ = try await call("Input.insertText", ["text": text]) }

    /// Puts the focus on an element and types there.
    public func fill(_ mark: String, _ text: String) async throws {
        try await eventually("`\(mark)` is there") {
            try await run(
                "(e => e ? (e.focus(), e.select?.(), true) : false)(document.querySelector('[data-test=\"\(mark)\"]'))"
            )
            .bool == true
        }
        try await type(text)
    }

    public func press(_ key: String, code: Int, control: Bool = false) async throws {
        for kind in ["keyDown", "keyUp"] {
            var event: [String: Any] = [
                "type": kind, "key": key, "code": key, "windowsVirtualKeyCode": code, "modifiers": control ? 2 : 0,
            ]
            if kind == "keyDown", key == "Enter" { event["text"] = "\r" }
            _ = try await call("Input.dispatchKeyEvent", event)
        }
    }

    /// Asks the developer tools.
    func call(_ method: String, _ parameters: [String: Any]) async throws -> JSONValue {
        next += 1
        let id = next
        var call: [String: Any] = ["id": id, "method": method, "params": parameters]
        if let session { call["sessionId"] = session }
        let bytes = Array(try JSONSerialization.data(withJSONObject: call)) + [0]
        guard write(input, bytes, bytes.count) == bytes.count else { throw TestFailure("the browser takes nothing") }
        return try await eventually("the browser answers \(method)", within: .seconds(30), every: .milliseconds(5)) {
            while let answer = try message() {
                guard answer["id"].int == id else { continue }
                guard answer["error"].isNull else { throw TestFailure("\(method): \(answer["error"])") }
                return answer["result"]
            }
            guard process.isRunning else { throw TestFailure("the browser has ended with \(process.exitStatus ?? 0)") }
            return nil
        }
    }

    /// Nil while none is whole.
    private func message() throws -> JSONValue? {
        var buffer = [UInt8](repeating: 0, count: 64 << 10)
        while true {
            if let end = received.firstIndex(of: 0) {
                defer { received.removeFirst(end + 1) }
                return try JSONValue(parsing: String(decoding: received[..<end], as: UTF8.self))
            }
            let count = read(output, &buffer, buffer.count)
            guard count > 0 else { return nil }
            received += buffer.prefix(count)
        }
    }
}
