// SPDX-License-Identifier: Apache-2.0

extension Value {
    /// How much it is where it is written out: a text counts as one more for each 64 bytes, and what an anchor stands for counts
    /// wherever that is used. Counting ends soon after `most`.
    public func size(upTo most: Int) -> Int {
        var size = 0
        var waiting = [self]
        while size <= most, let value = waiting.popLast() {
            size += Self.size(of: value.content)
            switch value.content {
            case .list(let list): waiting += list
            case .map(let map):
                for (key, value) in map.entries {
                    size += Self.size(of: key)
                    waiting.append(value)
                }
            case .null, .bool, .integer, .number, .text, .plain: break
            }
        }
        return size
    }

    /// Without what is in it.
    static func size(of content: Content) -> Int {
        switch content {
        case .text(let text), .plain(let text): 1 + size(of: text)
        case .null, .bool, .integer, .number, .list, .map: 1
        }
    }

    static func size(of text: String) -> Int { text.utf8.count / 64 }
}
