// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@Suite struct TimeCorrectionTests {
    private static let jump: Int64 = 70 * 86_400_000

    @Test func `a correction brings schedules, tokens and backups back from the future`() throws {
        let fixture = try StateFixture()
        try fixture.rise()
        let (key, future) = (ObjectKey(name: "data"), fixture.now + Self.jump)
        try fixture.apply(.putVolume(PutVolume(volume: key, node: fixture.node)), after: Self.jump)
        let job = JobSpec(service: ServiceSpec(name: "work", image: "work:1"))
        let cron = PutCron(
            cron: key, schedule: "* * * * *", zone: "UTC", zoneRule: "UTC0", overlap: .skip, windowMilliseconds: nil,
            spec: job, nextAt: future)
        let rule = VolumeBackupRule(schedule: "@hourly", directory: "/backups")
        let file = VolumeBackupFile(at: future, path: "/backups/1", node: "node1", bytes: 1, sha256: "00")
        let end = RecordVolumeBackup.End(at: future, next: future + 3_600_000, files: [file], reason: nil)
        let token = JoinTokenRow(
            id: "t", hash: "00", role: .auto, usesLeft: 1, createdAt: future, expiresAt: future + 3_600_000)
        try fixture.apply([
            .putCron(cron),
            .putVolumeBackup(PutVolumeBackup(volume: key, rule: rule, zoneRule: "UTC0", nextAt: future)),
            .recordVolumeBackup(RecordVolumeBackup(volume: key, due: future, end: end)), .putJoinToken(token),
        ])
        try fixture.apply(.correctTime, after: -Self.jump)
        let now = fixture.now
        let (meta, crons, backups, tokens) = try fixture.state.read {
            (try $0.meta(), try $0.crons(), try $0.volumeBackups(), try $0.joinTokens())
        }
        expectEqual(meta.logTime, now)
        #expect(try #require(crons.first?.nextAt) - now <= 60_000)
        #expect(try #require(backups.first?.nextAt) - now <= 3_600_000)
        expectEqual(backups.first?.files.map(\.at), [now])
        #expect(try #require(tokens.first?.expiresAt) - now <= 3_600_000)
    }
}
