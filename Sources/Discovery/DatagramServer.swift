// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc
internal import NIOCore
internal import Programs
internal import Synchronization

/// Answers on one socket of UDP, many questions by one system call.
///
/// It has a thread of its own: a channel's pipeline takes twice as long for a question as its answer does, and on an event loop
/// names wait behind whatever the API is doing. Only what is for the upstream goes to `loop`.
final class DatagramServer: Sendable {
    private static let questionBytesMax: UInt32 = 2048
    /// Beyond so many that wait for the upstream a question is lost, as UDP may lose it.
    private static let passedOnMax = 4096

    private let responder: Responder
    private let upstream: Upstream
    private let loop: any EventLoop
    /// Nil once it is closed: a late answer must not go to whatever has its number then.
    private let socket: Mutex<Int32?>
    /// Wakes the thread for its end.
    private let bell: Int32
    private let isEnding = Atomic(false)
    private let ended: EventLoopPromise<Void>
    private let passedOn = Atomic(0)

    /// Begins at once.
    /// - Parameter socket: bound. It is closed by `close`, or here when this throws.
    /// - Throws: `IOError` when there is no descriptor or thread to be had.
    init(socket: Int32, responder: Responder, upstream: Upstream, loop: any EventLoop) throws {
        let bell = hm_bell_open()
        guard bell >= 0 else {
            Glibc.close(socket)
            throw IOError(errnoCode: -bell, reason: "cannot create a file descriptor for the DNS server")
        }
        self.responder = responder
        self.upstream = upstream
        self.loop = loop
        self.socket = Mutex(socket)
        self.bell = bell
        ended = loop.makePromise()
        let status = PlainThread.start { [self] in
            serve(socket)
            ended.succeed()
        }
        guard status == 0 else {
            Glibc.close(socket)
            ended.succeed()
            throw IOError(errnoCode: status, reason: "cannot start a thread for the DNS server")
        }
    }

    deinit { Glibc.close(bell) }

    /// Whether the upstream still owes somebody an answer.
    var isWaiting: Bool { passedOn.load(ordering: .relaxed) > 0 }

    /// Takes no more questions; what was passed on is still answered.
    func stopReading() async {
        isEnding.store(true, ordering: .relaxed)
        var ring: UInt64 = 1
        _ = write(bell, &ring, MemoryLayout<UInt64>.size)
        // It never fails.
        try? await ended.futureResult.get()
    }

    func close() async {
        await stopReading()
        if let open = socket.withLock({ $0.take() }) { Glibc.close(open) }
    }

    private func serve(_ socket: Int32) {
        let most = Int(HM_DATAGRAMS_MAX)
        // An answer takes the place of its question.
        let room = UnsafeMutableRawPointer.allocate(byteCount: most * Responder.udpBytesMax, alignment: 16)
        defer { room.deallocate() }
        var questions = (0..<most).map {
            hm_datagram(bytes: room + $0 * Responder.udpBytesMax, length: 0, address: 0, port: 0)
        }
        var answers: [hm_datagram] = []
        var watched = [socket, bell].map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
        var (packet, scratch) = (ByteBuffer(), Responder.Scratch())
        while !isEnding.load(ordering: .relaxed) {
            let count = Int(hm_receive_datagrams(socket, &questions, Int32(most), Self.questionBytesMax))
            for question in questions.prefix(max(count, 0)) {
                if let answer = answer(question, &packet, &scratch) { answers.append(answer) }
            }
            // Before the answers: who has one finds the question counted.
            responder.count(&scratch)
            hm_send_datagrams(socket, answers, Int32(answers.count))
            answers.removeAll(keepingCapacity: true)
            // After several there are mostly more.
            if count < 2 { poll(&watched, nfds_t(watched.count), -1) }
        }
    }

    /// - Returns: nil when there is none, or none yet.
    private func answer(
        _ question: hm_datagram, _ packet: inout ByteBuffer, _ scratch: inout Responder.Scratch
    ) -> hm_datagram? {
        packet.clear()
        packet.writeBytes(UnsafeRawBufferPointer(start: question.bytes, count: Int(question.length)))
        let (address, port) = (question.address, question.port)
        switch responder.respond(to: packet, from: address, overTCP: false, scratch: &scratch) {
        case .drop: break
        case .answer(let buffer):
            guard buffer.readableBytes <= Responder.udpBytesMax else { break }
            var answer = question
            let place = UnsafeMutableRawBufferPointer(start: answer.bytes, count: Responder.udpBytesMax)
            buffer.withUnsafeReadableBytes { place.copyMemory(from: $0) }
            answer.length = UInt32(buffer.readableBytes)
            scratch.spare = buffer
            return answer
        case .forward(let query):
            passOn(to: address, port) { [self, packet] in
                upstream.answer(query, packet, from: address, overTCP: false, on: loop)
            }
        case .follow(let query, let host):
            passOn(to: address, port) { [self, packet] in
                upstream.follow(query, to: host, packet, from: address, overTCP: false, on: loop)
            }
        }
        return nil
    }

    private func passOn(
        to address: UInt32, _ port: UInt16, _ ask: @escaping @Sendable () -> EventLoopFuture<ByteBuffer>
    ) {
        guard passedOn.load(ordering: .relaxed) < Self.passedOnMax else { return }
        passedOn.wrappingAdd(1, ordering: .relaxed)
        loop.flatSubmit(ask).whenComplete { [self] result in
            defer { passedOn.wrappingSubtract(1, ordering: .relaxed) }
            guard case .success(let buffer) = result else { return }
            buffer.withUnsafeReadableBytes { bytes in
                var answer = hm_datagram(
                    bytes: UnsafeMutableRawPointer(mutating: bytes.baseAddress), length: UInt32(bytes.count),
                    address: address, port: port)
                socket.withLock { if let open = $0 { hm_send_datagrams(open, &answer, 1) } }
            }
        }
    }
}
