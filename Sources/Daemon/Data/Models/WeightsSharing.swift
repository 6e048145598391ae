// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Model

/// How volumes that want the same file at the same time hear of one another, so that a hub is asked for it once.
struct WeightsSharing: Sendable {
    /// Of this node: knows what is fetched here now.
    var desk: WeightsDesk
    /// What is smaller is there before anybody has heard of it.
    var leastBytes: Int64 = 1 << 20
    /// Volumes that have the file or are getting it, as it is now.
    var copies: @Sendable (WeightsFile) async throws -> [WeightsCopy]

    /// Only a digest tells that two files are the same.
    func isWorthwhile(_ file: WeightsFile) -> Bool { file.digest != nil && file.sizeBytes >= leastBytes }

    /// Until the next look. Two nodes that have met do not meet again.
    func rest() async throws { try await Task.sleep(for: .milliseconds(Int.random(in: 200...800))) }
}

extension WeightsFetch {
    /// What became of a look at other volumes.
    private enum Look { case taken, coming, nowhere }

    /// Takes a file from whoever is getting it from the hub now, as soon as it is whole there.
    /// - Returns: false when nobody is. Then this one fetches it, and tells the desk when that is over.
    func share(_ part: WeightsPart, _ sharing: WeightsSharing) async throws -> Bool {
        // What was found wrong is not looked at again.
        var verdicts: [String: Bool] = [:]
        for copy in copies[part.file.path] ?? [] { verdicts[copy.place] = false }
        while true {
            // One of this node at a time: who comes next finds what the one before got.
            if sharing.desk.beginFetching(part.file, from: source.endpoint) {
                do {
                    let look = try await look(for: part, sharing, &verdicts)
                    if look == .nowhere { return false }
                    sharing.desk.endFetching(part.file, from: source.endpoint)
                    if look == .taken { return true }
                } catch {
                    sharing.desk.endFetching(part.file, from: source.endpoint)
                    throw error
                }
            }
            try await sharing.rest()
        }
    }

    /// - Parameter verdicts: by place, whether its file may be taken; nil for one that was not judged yet.
    private func look(
        for part: WeightsPart, _ sharing: WeightsSharing, _ verdicts: inout [String: Bool]
    ) async throws -> Look {
        var look = Look.nowhere
        for copy in try await sharing.copies(part.file) where verdicts[copy.place] != false {
            do {
                if copy.isForeign, verdicts[copy.place] == nil {
                    _ = try await hub.open(part.file, of: source, at: 0..<1, token: token)
                }
                verdicts[copy.place] = true
                if try await take(part, from: copy) { return .taken }
                verdicts[copy.place] = false
            } catch  where error.hasCode(.busy) {
                look = .coming
            } catch let fault as HubFault where !fault.isTransient {
                verdicts[copy.place] = false
            } catch let error where !(error is CancellationError) && !error.hasCode(.noSpace) {
                // It does not have the file, or its node has gone: the next copy may do.
                continue
            }
        }
        return look
    }
}
