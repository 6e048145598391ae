// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import CommandSupport
internal import Console
internal import Model

/// Follows what nodes do with the files of a model, and shows it.
struct WeightsWatch: Sendable {
    private static let interval = Duration.seconds(1)

    let client: Client
    let output: Output
    let name: String

    /// - Returns: the model once `isOver` says so; nil when the person ended the waiting.
    func follow(
        _ first: Answer<WeightsView>, isOver: @escaping @Sendable (WeightsView) -> Bool,
        lines: @escaping @Sendable (WeightsView) -> [(key: String, text: String)]
    ) async throws -> Answer<WeightsView>? {
        try await output.terminal.untilInterrupted {
            var (view, progress) = (first, Progress(terminal: output.terminal))
            while !isOver(view.value) {
                if !output.format.isForPrograms { progress.update(lines(view.value)) }
                try await output.terminal.sleep(Self.interval)
                do { view = try await client.call(WeightsAPI.get, name) } catch let error as CLIError
                    where error.mayPass
                {
                    // The node that answers may be starting again.
                    try await output.terminal.sleep(Self.interval * 3)
                    view = try await client.call(WeightsAPI.get, name)
                }
            }
            progress.clear()
            return view
        }
    }

    /// Bytes and speed for a terminal; tenths for a log, which gets a line for each change.
    func installing(_ view: WeightsView) -> [(key: String, text: String)] {
        view.volumes.map { volume in
            let place = "  \(volume.volume) on \(volume.node): "
            if let reason = volume.reason, !volume.phase.isOver {
                return (key: volume.volume, text: place + reason.message.printable)
            }
            guard !volume.phase.isOver, volume.phase != .waiting else {
                return (key: volume.volume, text: place + volume.phase.rawValue)
            }
            return (
                key: volume.volume,
                text: "\(place)\(volume.phase.rawValue) "
                    + (output.terminal.isErrorTTY
                        ? ModelText.progress(volume, of: view.sizeBytes) ?? ""
                        : Self.tenths(volume.receivedBytes ?? 0, of: view.sizeBytes))
            )
        }
    }

    static func tenths(_ bytes: Int64, of size: Int64) -> String {
        "\(size > 0 ? min(9, max(0, bytes) * 10 / size) * 10 : 0) % of \(Format.bytes(size))"
    }
}
