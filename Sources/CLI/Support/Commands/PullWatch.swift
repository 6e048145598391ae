// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
package import Console
package import Model

/// Shows on a terminal how much of an image is there while a node fetches it, or a registry gets it.
package struct PullWatch: Sendable {
    package typealias Line = (key: String, text: String)

    private static let interval = Duration.milliseconds(300)

    package let client: Client
    package let terminal: Terminal

    package init(client: Client, terminal: Terminal) {
        self.client = client
        self.terminal = terminal
    }

    /// Has the node fetch an image.
    /// - Parameter show: gets a line for each layer, again and again; never without a terminal.
    package func pull(
        _ image: String, timeout: Duration, show: ([Line]) -> Void
    ) async throws -> Answer<ImageSummary> {
        try await follow(ImageAPI.pulls, image, show) { [client] in
            try await client.call(ImageAPI.pull, body: PullImageRequest(image: image), timeout: timeout)
        }
    }

    /// Has the node send an image to a registry.
    package func push(
        _ request: PushImageRequest, timeout: Duration, show: ([Line]) -> Void
    ) async throws -> Answer<PushedImage> {
        try await follow(ImageAPI.pushes, request.image, show) { [client] in
            try await client.call(ImageAPI.push, body: request, timeout: timeout)
        }
    }

    private func follow<Value: Sendable>(
        _ endpoint: Endpoint<NoBody, ItemList<PullProgress>>, _ image: String, _ show: ([Line]) -> Void,
        _ work: @escaping @Sendable () async throws -> Answer<Value>
    ) async throws -> Answer<Value> {
        try await withThrowingTaskGroup(of: Answer<Value>?.self) { [terminal] group in
            defer { group.cancelAll() }
            group.addTask { try await work() }
            func wait() {
                group.addTask {
                    try await terminal.sleep(Self.interval)
                    return nil
                }
            }
            if terminal.isErrorTTY { wait() }
            while let ended = try await group.next() {
                if let answer = ended { return answer }
                // Progress is not worth an error.
                guard let progress = try? await client.silent.call(endpoint).value.items else { continue }
                if let own = progress.first(where: { $0.image == image }) { show(Self.lines(own)) }
                wait()
            }
            throw CancellationError()
        }
    }

    package static func lines(_ pull: PullProgress) -> [Line] {
        pull.layers.map { layer in
            let isThere = layer.receivedBytes >= layer.sizeBytes
            let share = isThere ? Format.bytes(layer.sizeBytes) : Format.share(layer.receivedBytes, of: layer.sizeBytes)
            return (key: layer.digest, text: "  \(Format.digest(layer.digest))  \(share)\(isThere ? ", complete" : "")")
        }
    }
}
