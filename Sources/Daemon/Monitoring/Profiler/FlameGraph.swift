// SPDX-License-Identifier: Apache-2.0

/// Sampled stacks, and their two output formats. Pure.
struct FlameGraph {
    /// The name for samples whose stack was not kept.
    static let other: String = "[other]"
    private static let width: Double = 1200
    private static let rowHeight: Int = 17
    private static let top: Int = 50
    /// Narrower frames are not drawn.
    private static let frameWidthMin: Double = 0.5
    private static let framesMax: Int = 10_000

    /// The names that `stacks` refers to by index.
    var names: [String]
    /// The amount for each stack, whose outermost function comes first.
    var stacks: [[Int]: Int64]
    var unit: String

    var total: Int64 { stacks.values.reduce(0, +) }

    /// One line for each stack, the largest first. The stacks beyond `bytesMax` are summed in one line.
    func folded(bytesMax: Int = 10 << 20) -> String {
        var text: String = ""
        var rest: Int64 = 0
        for (stack, amount) in stacks.sorted(by: { $0.value > $1.value }) {
            if text.utf8.count < bytesMax {
                text += stack.map { names[$0] }.joined(separator: ";") + " \(amount)\n"
            } else {
                rest += amount
            }
        }
        return rest > 0 ? text + "\(Self.other) \(rest)\n" : text
    }

    private struct Frame {
        var name: String
        var row: Int
        var start: Int64
        var amount: Int64
    }

    /// Row by row, so that the limit on frames removes only the innermost ones.
    private func frames() -> [Frame] {
        typealias Stack = (key: [Int], value: Int64)
        let total: Int64 = self.total
        guard total > 0 else { return [] }
        var frames: [Frame] = [Frame(name: "all", row: 0, start: 0, amount: total)]
        var members: [[Stack]] = [Array(stacks)]
        var next: Int = 0
        while next < frames.count, frames.count < Self.framesMax {
            let row: Int = frames[next].row
            var start: Int64 = frames[next].start
            var callees: [Int: [Stack]] = [:]
            for stack in members[next] where stack.key.count > row {
                callees[stack.key[row], default: []].append(stack)
            }
            members[next] = []
            for (name, group) in callees.sorted(by: { names[$0.key] < names[$1.key] }) {
                let amount: Int64 = group.reduce(0) { $0 + $1.value }
                if Double(amount) / Double(total) * Self.width >= Self.frameWidthMin {
                    frames.append(Frame(name: names[name], row: row + 1, start: start, amount: amount))
                    members.append(group)
                }
                start += amount
            }
            next += 1
        }
        return frames
    }

    func svg(title: String) -> String {
        let frames: [Frame] = self.frames()
        let total: Double = Double(frames.first?.amount ?? 1)
        let rows: Int = (frames.last?.row ?? 0) + 1
        let height: Int = Self.top + rows * Self.rowHeight + 4
        let note: String = frames.isEmpty ? "No samples: the daemon was idle." : "Total: \(self.total) \(unit)"
        var text: String = """
            <svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 \(Int(Self.width)) \(height)" \
            font-family="monospace" font-size="11" fill="black">
            <rect width="100%" height="100%" fill="white"/>
            <text x="4" y="20" font-size="16">\(Self.escaped(title))</text><text x="4" y="38">\(note)</text>

            """
        func percent(_ amount: Int64) -> Double { (Double(amount) / total * 1_000_000).rounded() / 10_000 }
        for frame in frames {
            let name: String = Self.escaped(frame.name)
            let share: Double = percent(frame.amount)
            // Callers are at the top, so that the widest frames are visible without scrolling.
            let y: Int = Self.top + frame.row * Self.rowHeight
            let hue: Int = frame.name.utf8.reduce(0) { ($0 * 31 + Int($1)) % 53 }
            // A nested `svg` clips the label to the frame.
            text += """
                <svg x="\(percent(frame.start))%" y="\(y)" width="\(share)%" height="\(Self.rowHeight - 1)">\
                <title>\(name) (\(frame.amount) \(unit), \((share * 10).rounded() / 10)%)</title>\
                <rect width="100%" height="100%" fill="hsl(\(hue),85%,68%)" stroke="white" stroke-width="0.5"/>\
                <text x="3" y="12"\(share < 1.5 ? " visibility=\"hidden\"" : "")>\(name)</text></svg>

                """
        }
        return text + "<script><![CDATA[\n\(Self.zoom)\n]]></script></svg>\n"
    }

    /// A click on a frame widens it to the whole graph.
    private static let zoom: String = """
        const frames = [...document.querySelectorAll('svg svg')].map(node =>
          ({node, x: parseFloat(node.getAttribute('x')), width: parseFloat(node.getAttribute('width'))}));
        for (const chosen of frames) chosen.node.addEventListener('click', () => {
          for (const {node, x, width} of frames) {
            const left = Math.max(0, (x - chosen.x) / chosen.width * 100);
            const share = Math.max(0, Math.min(100, (x + width - chosen.x) / chosen.width * 100) - left);
            node.setAttribute('x', left + '%');
            node.setAttribute('width', share + '%');
            node.lastChild.setAttribute('visibility', share < 1.5 ? 'hidden' : 'visible');
          }
        });
        """

    private static func escaped(_ text: String) -> String {
        var bytes: [UInt8] = []
        for byte in text.utf8 {
            switch byte {
            case UInt8(ascii: "&"): bytes += "&amp;".utf8
            case UInt8(ascii: "<"): bytes += "&lt;".utf8
            case UInt8(ascii: ">"): bytes += "&gt;".utf8
            default: bytes.append(byte)
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
