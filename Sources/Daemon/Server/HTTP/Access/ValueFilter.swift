// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import Glibc
internal import HTTPTypes
internal import Model
internal import NIOCore

// Every reply and every stream to a caller without `Caller.readsValues` passes through here.
extension APIReply {
    func hidingValues(of route: Route) -> APIReply {
        let path: String = route.endpoint.original.path
        // These two only convert the caller's own file.
        guard path != "/v1/compose/check", path != "/v1/models/check", case .bytes(let bytes) = body,
            headers[.contentType]?.containsBytes("json") == true
        else { return self }
        var reply: APIReply = self
        let values: HiddenValues = HiddenValues(numbersVersions: path == AppAPI.releases.description.path)
        reply.body = .bytes(bytes.hidingValues(values))
        return reply
    }
}

extension BodySource {
    func hidesValues(from caller: Caller) -> Bool {
        !caller.readsValues && (contentType.containsBytes("json") || contentType == "text/event-stream")
    }
}

extension ByteBuffer {
    /// Filters the JSON in each line. A line may start with other text, such as `data: `.
    func hidingValues(_ values: HiddenValues) -> ByteBuffer {
        let text: String = String(buffer: self)
        guard HiddenValues.signs.contains(where: { strstr(text, $0) != nil }) else { return self }
        var values: HiddenValues = values
        let lines: [String] = text.splitBytes(at: "\n", omittingEmpty: false).map { line in
            guard let start = line.utf8.firstIndex(where: "{[".utf8.contains),
                let shown = values.hide(inJSON: String(line[start...]))
            else { return line }
            return line[..<start] + shown
        }
        return ByteBuffer(string: lines.joined(separator: "\n"))
    }
}
