// SPDX-License-Identifier: Apache-2.0
import APIClient
import Expectations
import Testing

@testable import Console

@Suite struct NarrowTerminalTests {
    private let sentence = "the container exited with code 3 after it could not reach its database"

    @Test func `a last column wraps in place, or moves below its row`() {
        let table = Table(["NAME", "REASON"], [["web", Cell(sentence)], ["db", "-"]])
        expectEqual(
            table.rendered(Style(width: 46)),
            """
            NAME  REASON
            web   the container exited with code 3 after
                  it could not reach its database
            db    -

            """)
        let crowded = Table(["NAME", "REASON"], [["a-name-that-leaves-no-room", Cell(sentence)]])
        expectEqual(
            crowded.rendered(Style(width: 50)),
            """
            NAME                        REASON
            a-name-that-leaves-no-room
              reason: the container exited with code 3 after
                      it could not reach its database

            """)
        #expect(table.rendered(.plain).contains(sentence))
        #expect(table.rendered(Style(isWide: true, width: 46)).contains(sentence))
    }

    @Test func `a message wraps below its label and keeps commands whole`() {
        let hint = "hint: to see why it failed, run: hivemind logs web --previous --namespace team"
        expectEqual(
            hint.foldedMessage(to: 40),
            """
            hint: to see why it failed, run:
                  hivemind logs web --previous --namespace team
            """)
        let label = Paint.bad.applied(to: "error:", true)
        expectEqual(
            "\(label) \(sentence)".foldedMessage(to: 46),
            "\(label) the container exited with code 3 after\n       it could not reach its database")
        for kept in ["  | \(sentence)", "NAME  \(sentence)", "short"] { expectEqual(kept.foldedMessage(to: 40), kept) }
    }

    @Test func `changes between releases are named in words`() {
        expectEqual(Format.change("db: stop_timeout_milliseconds"), "db: stop timeout")
        expectEqual(Format.change("env LOG_LEVEL"), "env LOG_LEVEL")
    }
}
