// SPDX-License-Identifier: Apache-2.0
import Expectations
import FeatureAPI
import HelmCommands
import Model
import Raft
import Testing

struct HelmTests {
    @Test func `only calls of lookup are rewritten`() {
        let call: String = #" | include "hivemind.lookup" | fromJson "#
        let cases: [(String, String?)] = [
            (#"{{ (lookup "v1" "a)" $n (f .)).data }}"#, #"{{ (list "v1" "a)" $n (f .)\#(call)).data }}"#),
            ("{{- $s := lookup a b c d -}}", "{{- $s := list a b c d \(call)-}}"),
            ("{{ d | lookup a b c | toJson }}", "{{ d | list a b c \(call)| toJson }}"),
            (#"lookup a {{ .Values.lookup }} {{ $lookup }} {{ "\" lookup a" }} {{/* lookup " */}}"#, nil),
            ("{{ \"unclosed \\", nil),
        ]
        for (template, expected) in cases {
            expectEqual(String(decoding: HelmLookup.rewrite(Array(template.utf8)), as: UTF8.self), expected ?? template)
        }
    }

    /// Three commands begin, renew, fail, succeed and stall in random order.
    @Test(arguments: UInt64(1)...50)
    func `one command at a time changes a release, and its history stays bounded`(seed: UInt64) {
        var random: SplitMix64 = SplitMix64(seed: seed)
        var release: HelmRelease = HelmRelease(ObjectKey(namespace: "default", name: "shop"))
        var now: Timestamp = Timestamp(milliseconds: 0), holder: (id: String, renewed: Timestamp)?
        var faults: [String] = [], successes: Int = 0
        for step in 0..<400 {
            now = now + Int64.random(in: 0...6000, using: &random)
            let id: String = String(Int.random(in: 1...3, using: &random)), before: HelmRelease = release
            let choice: Int = Int.random(in: 0..<4, using: &random)
            let isFree: Bool = holder.map { now - $0.renewed > HelmRelease.lockMilliseconds } ?? true
            var next: HelmRelease = release
            do {
                if choice == 0 {
                    var begin: HelmBegin = HelmBegin(id: id, action: .upgrade, after: release.revision)
                    let empty: Secret = Secret("")
                    begin.chart = HelmChart(name: "demo", version: "1")
                    begin.content = HelmContent(manifest: empty, values: empty, allValues: empty, notes: empty)
                    begin.objects = [HelmObject(.app, "default", "app-\(step)")]
                    begin.historyMax = 3
                    try next.begin(begin, by: id, restricted: false, sizeBytes: 1, now: now)
                } else if choice == 1 {
                    try next.renew(id, now: now)
                } else {
                    try next.end(HelmEnd(id: id, failure: choice == 2 ? "failed" : nil), now: now)
                }
                if holder?.id != id, choice != 0 || !isFree { faults.append("\(step): changed without the lock") }
                (release, holder) = (next, choice < 2 ? (id, now) : nil)
                if choice == 3 { successes += 1 }
            } catch {
                if holder?.id == id || choice == 0 && isFree { faults.append("\(step): rejected: \(error)") }
            }
            let deployed: Int = release.history.count { $0.status == .deployed }
            if deployed != min(successes, 1) { faults.append("\(step): \(deployed) deployed revisions") }
            if release.history.count > 3 { faults.append("\(step): the history is too long") }
            if !before.objects.without(release.objects).isEmpty { faults.append("\(step): an object was forgotten") }
            if release.history.dropLast().contains(where: { $0.status == .pendingUpgrade }) {
                faults.append("\(step): an old revision is pending")
            }
        }
        #expect(faults.isEmpty && successes > 0, "seed \(seed): \(faults)")
    }
}
