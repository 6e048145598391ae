// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Model
internal import Raft

/// The calls of one feature from one node to another: an enum with a case for each call.
///
/// The wire format is the JSON that Swift derives: `{"case_name": {…}}`. Case names must therefore be unique across all
/// features, and released names and labels must not change. See `NodeCalls.register`.
package protocol NodeCall: Codable, Sendable {
    /// A JSON object without the key `problem`. Fields are optional, because older nodes do not send newer ones.
    associatedtype Answer: Codable, Sendable
}

/// A node replies with the call's answer, or with `{"problem": …}`.
struct NodeReply<Answer: Decodable>: Decodable {
    let result: Result<Answer, Problem>

    private enum CodingKeys: CodingKey { case problem }

    init(from decoder: any Decoder) throws {
        let problem = try decoder.container(keyedBy: CodingKeys.self).decodeIfPresent(Problem.self, forKey: .problem)
        if let problem { result = .failure(problem) } else { result = .success(try Answer(from: decoder)) }
    }
}

protocol NodeCallHandling: Sendable {
    /// - Returns: nil when the call belongs to another feature.
    func accept(_ decoder: any Decoder) throws -> ReceivedCall?
}

struct NodeCallHandler<Call: NodeCall>: NodeCallHandling {
    let answer: @Sendable (Call, MemberID) async throws -> Call.Answer

    func accept(_ decoder: any Decoder) throws -> ReceivedCall? {
        do {
            let call = try Call(from: decoder)
            return ReceivedCall { try JSON.encode(try await answer(call, $0)) }
        } catch DecodingError.typeMismatch(_, let context) where context.codingPath.isEmpty {
            // The enum has no case of that name. Errors inside a known call have a longer path.
            return nil
        }
    }
}

/// A decoded call together with its handler.
struct ReceivedCall: Sendable {
    let answer: @Sendable (_ caller: MemberID) async throws -> Data

    /// Parses the JSON once, however many features there are: a call can have a megabyte.
    static func decode(_ body: [UInt8], for handlers: [any NodeCallHandling]) throws -> ReceivedCall {
        try Dispatched.$handlers.withValue(handlers) { try JSON.decode(Dispatched.self, from: Data(body)).call }
    }

    private struct Dispatched: Decodable {
        @TaskLocal static var handlers: [any NodeCallHandling] = []
        let call: ReceivedCall

        init(from decoder: any Decoder) throws {
            for handler in Self.handlers {
                guard let call = try handler.accept(decoder) else { continue }
                self.call = call
                return
            }
            throw Problem(
                .badRequest, "this node does not support the request", hint: "check that all nodes run the same version"
            )
        }
    }
}
