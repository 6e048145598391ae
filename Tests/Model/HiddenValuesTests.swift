// SPDX-License-Identifier: Apache-2.0
import BaseText
import Expectations
import Model
import Testing

@Suite struct HiddenValuesTests {
    @Test(arguments: [
        #"{"stop_timeout_milliseconds":1,"health":{"http":{"headers":[{"name":"Key","value":"sesame"}]}}}"#,
        #"{"stop_timeout_milliseconds":1,"standalone":{"annotation":"sesame"},"options":{"pre_stop":["sesame"]}}"#,
        #"{"config_digest":"a","environment":["PW=sesame"],"history":[{"created_by":"RUN |1 PW=sesame make"}]}"#,
        #"{"schedule":"@daily","directory":"/backups","before":"mysqldump -psesame"}"#,
        #"{"container_pid":1,"command":"server --password sesame"}"#,
        #"{"service":"web","field":"health.command","from":"check sesame"}"#,
        #"{"command":"hivemind app update a --service b -- sh -c 'run sesame'","actions":[{"arguments":["sesame"]}]}"#,
        #"{"fix":"run it in the foreground (`-- httpd -p sesame -f`)"}"#,
        #"{"selector":{"com.docker.compose.project":"shop","token":"sesame"}}"#,
    ])
    func `a value is hidden wherever an object carries it`(json: String) throws {
        var values: HiddenValues = HiddenValues()
        let shown: String = try #require(values.hide(inJSON: json) as String?)
        #expect(!shown.containsBytes("sesame"))
        #expect(HiddenValues.signs.contains { json.containsBytes($0) })
    }

    @Test(arguments: [
        #"{"properties":{"environment":{"type":"object"},"stop_timeout_milliseconds":{"type":"integer"}}}"#,
        #"{"labels":{"before":"noon"},"stop_timeout_milliseconds":1}"#,
        #"{"command":"hivemind app update a --memory 1g"}"#,
    ])
    func `other objects stay as they are`(json: String) {
        var values: HiddenValues = HiddenValues()
        expectEqual(values.hide(inJSON: json), json)
    }

    @Test func `only a whole text counts as a placeholder`() throws {
        #expect(try HiddenValues.hasPlaceholder(["a", "<redacted 2>"]))
        #expect(try !HiddenValues.hasPlaceholder([#"sed s/key/<redacted>/; echo "<redacted>""#]))
    }
}
