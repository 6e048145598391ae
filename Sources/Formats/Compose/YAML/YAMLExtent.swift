// SPDX-License-Identifier: Apache-2.0
internal import CYaml

/// The size of a YAML text, measured from the parser's events before any tree is built.
///
/// Yams builds, compares and frees its tree recursively, and an alias shares a subtree. A small file can therefore overflow the
/// stack or take years to compare, so the limits cannot wait for that tree.
struct YAMLExtent {
    private struct Subtree {
        var size: Int
        /// The levels below its root.
        var height: Int = 0
        var isScalar: Bool = false
    }

    /// A list or map that has not ended yet.
    private struct Collection {
        var anchor: String?
        var isMap: Bool
        var isInKey: Bool
        var expandedBefore: Int
        var height: Int = 0
        var children: Int = 0

        var expectsKey: Bool { isMap && children.isMultiple(of: 2) }
    }

    /// Written values and aliases of all documents, without keys.
    private(set) var written: Int = 0
    /// As `Value.size` counts, with every alias expanded.
    private(set) var expanded: Int = 0
    private let file: String
    private var line: Int = 1
    private var open: [Collection] = []
    /// As in Yams, an anchor stays valid in later documents.
    private var anchors: [String: Subtree] = [:]

    /// Stops at a syntax error without throwing, because Yams stops there too and describes it.
    init(_ text: String, file: String) throws(ComposeError) {
        self.file = file
        // libyaml keeps pointers to the parser and to its input.
        let input = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: text.utf8.count + 1)
        let parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
        defer {
            parser.deallocate()
            input.deallocate()
        }
        guard yaml_parser_initialize(parser) == 1 else { throw fault(.tooLarge, "out of memory") }
        defer { yaml_parser_delete(parser) }
        yaml_parser_set_encoding(parser, YAML_UTF8_ENCODING)
        yaml_parser_set_input_string(parser, input.baseAddress, input.initialize(fromContentsOf: text.utf8))
        var event = yaml_event_t()
        while yaml_parser_parse(parser, &event) == 1 {
            defer { yaml_event_delete(&event) }
            if event.type == YAML_STREAM_END_EVENT { break }
            try take(event)
        }
    }

    private mutating func take(_ event: yaml_event_t) throws(ComposeError) {
        func name(_ anchor: UnsafeMutablePointer<UInt8>?) -> String? { anchor.map { String(cString: $0) } }
        line = Int(event.start_mark.line) + 1
        let isInKey = open.last.map { $0.isInKey || $0.expectsKey } ?? false
        switch event.type {
        case YAML_SCALAR_EVENT:
            let scalar = Subtree(size: 1 + Int(event.data.scalar.length) / 64, isScalar: true)
            try count(scalar)
            end(scalar, anchor: name(event.data.scalar.anchor))
        case YAML_ALIAS_EVENT:
            let shared = name(event.data.alias.anchor).flatMap { anchors[$0] } ?? Subtree(size: 1, isScalar: true)
            guard shared.isScalar || !isInKey else { throw fault(.wrongType, "a key must be a string") }
            try count(shared)
            end(shared, anchor: nil)
        case YAML_SEQUENCE_START_EVENT, YAML_MAPPING_START_EVENT:
            let isMap = event.type == YAML_MAPPING_START_EVENT
            let anchor = name(isMap ? event.data.mapping_start.anchor : event.data.sequence_start.anchor)
            let collection = Collection(anchor: anchor, isMap: isMap, isInKey: isInKey, expandedBefore: expanded)
            try count(Subtree(size: 1))
            open.append(collection)
        case YAML_SEQUENCE_END_EVENT, YAML_MAPPING_END_EVENT:
            guard let ended = open.popLast() else { return }
            end(Subtree(size: expanded - ended.expandedBefore, height: ended.height), anchor: ended.anchor)
        default: break
        }
    }

    private mutating func count(_ node: Subtree) throws(ComposeError) {
        let isKey = node.isScalar && open.last?.expectsKey == true
        written += isKey ? 0 : 1
        expanded += isKey ? node.size - 1 : node.size
        guard open.count + node.height <= Documents.depthMax else {
            throw fault(
                .tooLarge, "values are nested more than \(Documents.depthMax) levels deep",
                hint: "check the indentation, the brackets, and anchors that contain other anchors")
        }
        guard written <= Documents.valuesMax else { throw Documents.tooLarge(file, "values") }
        guard expanded <= Documents.expandedMax else {
            throw fault(
                .tooLarge, "the file has more than \(Documents.expandedMax) values after expanding anchors",
                hint: "use fewer nested anchors")
        }
    }

    private mutating func end(_ node: Subtree, anchor: String?) {
        if let anchor { anchors[anchor] = node }
        guard let parent = open.indices.last else { return }
        open[parent].height = max(open[parent].height, node.height + 1)
        open[parent].children += 1
    }

    private func fault(_ code: Fault.Code, _ message: String, hint: String? = nil) -> ComposeError {
        ComposeError(code, message, at: Place(file: file, line: line), hint: hint)
    }
}
