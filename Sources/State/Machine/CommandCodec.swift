// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
public import Model

/// Commands as bytes, big-endian:
/// `format u16 | kind u16 | time i64 (ms) | request length u16 | request | body`.
///
/// The time stands at a fixed offset, so that a leader stamps a command without reading the rest. A request length of 0
/// means none. Bodies are JSON, so a field added later is simply absent in old entries; the two kinds that come by the
/// thousand a second are binary.
extension Command {
    public static let formatVersion: UInt16 = 2
    /// Of a request id, in UTF-8.
    public static let requestBytesMax = 1_024
    /// Times outside are no times: 1970 to the year 9999.
    private static let times: ClosedRange<Int64> = 0...253_402_300_799_999
    private static let timeOffset = 4
    private static let headBytes = 14
    /// A command with an audit record. Its body is `record | kind u16 | body of that kind`.
    private static let auditedKind: UInt16 = 215
    /// The same with the client's address.
    private static let addressedKind: UInt16 = 261
    /// A user's edit. Its body is `object | condition | kind u16 | body of that kind`, which may be `auditedKind`.
    private static let editKind: UInt16 = 216

    /// A command this build does not know. Skipping it would make this replica differ from the others for ever, so
    /// whoever meets it stops applying.
    public struct Unknown: Error, Hashable, Sendable, CustomStringConvertible {
        public var version: UInt16
        public var kind: UInt16
        public var detail: String
        public var description: String {
            "this version cannot read a command of format \(version), kind \(kind) (\(detail)); upgrade this node"
        }
    }

    /// - Throws: `Problem` when the request id is too long; what JSON throws for a body.
    public func encoded() throws -> [UInt8] {
        switch change {
        case .initializeCluster(let body): try encoded(1, body)
        case .putNode(let body): try encoded(2, body)
        case .putApp(let body): try encoded(3, body)
        case .scaleService(let body): try encoded(4, body)
        case .restartApp(let body): try encoded(5, body)
        case .deleteApp(let body): try encoded(6, body)
        case .removeApp(let body): try encoded(7, body)
        case .assignTasks(let body): try encoded(8, body)
        case .stopTasks(let body): try encoded(9, body)
        case .recordTasks(let body): try encoded(10, body)
        case .removeTasks(let body): try encoded(11, body)
        case .endRollout(let body): try encoded(12, body)
        case .putVolume(let body): try encoded(13, body)
        case .deleteVolume(let body): try encoded(14, body)
        case .removeVolume(let body): try encoded(15, body)
        case .beginVolumeMove(let body): try encoded(120, body)
        case .stepVolumeMove(let body): try encoded(121, body)
        case .putVolumeBackup(let body): try encoded(122, body)
        case .recordVolumeBackup(let body): try encoded(123, body)
        case .putBackupPlace(let body): try encoded(128, body)
        case .putVolumeProof(let body): try encoded(129, body)
        case .restoreVolume(let body): try encoded(200, body)
        case .recordOldCopy(let body): try encoded(201, body)
        case .recordVolumeData(let body): try encoded(202, body)
        case .putConfig(let body):
            try encoded(16, reserving: body.data.utf8.count + 128) { writer in
                writer.put(key: body.config)
                writer.put(condition: body.condition)
                writer.put(text: body.data)
            }
        case .deleteConfig(let body):
            try encoded(17, reserving: 128) { writer in
                writer.put(key: body.config)
                writer.put(condition: body.condition)
            }
        case .compareState: try encoded(18, reserving: 0) { _ in }
        case .putAuthority(let body): try encoded(19, body)
        case .putJoinToken(let body): try encoded(20, body)
        case .removeJoinToken(let body): try encoded(21, body)
        case .admitNode(let body): try encoded(22, body)
        case .removeNode(let body): try encoded(23, body)
        case .setNode(let body): try encoded(24, body)
        case .setLiveness(let body): try encoded(25, body)
        case .rotateJoinToken(let body): try encoded(30, body)
        case .changeCertificates(let body): try encoded(31, body)
        case .changeAuthority(let body): try encoded(32, body)
        case .moveTasks(let body): try encoded(33, body)
        case .putAPIToken(let body): try encoded(40, body)
        case .removeAPIToken(let body): try encoded(41, body)
        case .setCluster(let body): try encoded(46, body)
        case .giveMember(let body): try encoded(35, body)
        case .succeedCluster(let body): try encoded(36, body)
        case .raiseLevel(let body): try encoded(50, body)
        case .setNetwork(let body): try encoded(51, body)
        case .putRegistryLogin(let body): try encoded(55, body)
        case .removeRegistryLogin(let body): try encoded(56, body)
        case .stopApp(let body): try encoded(60, body)
        case .startApp(let body): try encoded(61, body)
        case .rollBackApp(let body): try encoded(62, body)
        case .stageFile(let body): try encoded(210, body)
        case .putSecret(let body): try encoded(70, body)
        case .deleteSecret(let body): try encoded(71, body)
        case .putJob(let body): try encoded(80, body)
        case .startJob(let body): try encoded(81, body)
        case .endJob(let body): try encoded(82, body)
        case .removeJob(let body): try encoded(83, body)
        case .putCron(let body): try encoded(84, body)
        case .setCron(let body): try encoded(85, body)
        case .deleteCron(let body): try encoded(86, body)
        case .fireCron(let body): try encoded(87, body)
        case .recordActs(let body): try encoded(88, body)
        case .changeAlerts(let body): try encoded(90, body)
        case .answerAlert(let body): try encoded(91, body)
        case .putNotifyTarget(let body): try encoded(92, body)
        case .removeNotifyTarget(let body): try encoded(93, body)
        case .switchAlertRule(let body): try encoded(94, body)
        case .putWebRoute(let body): try encoded(100, body)
        case .removeWebRoute(let body): try encoded(101, body)
        case .putWebCertificate(let body): try encoded(102, body)
        case .setACME(let body): try encoded(103, body)
        case .putAutoscaler(let body): try encoded(104, body)
        case .setDomain(let body): try encoded(260, body)
        case .setWebFronts(let body): try encoded(133, body)
        case .recordScalingFault(let body): try encoded(134, body)
        case .putNetworkPolicy(let body): try encoded(105, body)
        case .removeNetworkPolicy(let body): try encoded(106, body)
        case .setNetworkDefault(let body): try encoded(107, body)
        case .changeEgress(let body): try encoded(112, body)
        case .changeTenantPolicy(let body): try encoded(220, body)
        case .putExternalService(let body): try encoded(113, body)
        case .removeExternalService(let body): try encoded(132, body)
        case .putWeights(let body): try encoded(108, body)
        case .changeWeights(let body): try encoded(109, body)
        case .pauseTasks(let body): try encoded(115, body)
        case .reloadTasks(let body): try encoded(140, body)
        case .changeService(let body): try encoded(116, body)
        case .passReleaseCommand(let body): try encoded(118, body)
        case .switchTraffic(let body): try encoded(119, body)
        case .guideRollout(let body): try encoded(130, body)
        case .putQuota(let body): try encoded(124, body)
        case .removeQuota(let body): try encoded(125, body)
        case .renameApp(let body): try encoded(131, body)
        case .renameVolume(let body): try encoded(114, body)
        case .recordDevices(let body): try encoded(117, body)
        case .recordNodeKey(let body): try encoded(110, body)
        case .putLogTarget(let body): try encoded(126, body)
        case .removeLogTarget(let body): try encoded(127, body)
        case .importState(let body): try encoded(240, body)
        case .recordNodeEvent(let body): try encoded(270, body)
        case .correctTime: try encoded(271, reserving: 0) { _ in }
        case .changeRecords(let body): try encoded(230, body)
        case .changeServiceSize(let body): try encoded(231, body)
        }
    }

    /// - Throws: `Unknown` for a version, kind or body this build does not understand, whatever the bytes are.
    public init(decoding bytes: [UInt8]) throws(Unknown) {
        var reader = CommandReader(bytes[...])
        guard let version = reader.number(UInt16.self), let kind = reader.number(UInt16.self) else {
            throw Unknown(version: 0, kind: 0, detail: "\(bytes.count) bytes")
        }
        guard version == Self.formatVersion else { throw Unknown(version: version, kind: kind, detail: "format") }
        guard let time = reader.number(Int64.self), Self.times.contains(time),
            let length = reader.number(UInt16.self), length <= Self.requestBytesMax,
            let request = reader.text(bytes: Int(length))
        else { throw Unknown(version: version, kind: kind, detail: "envelope") }
        do {
            var act: Act?
            var changeKind = kind
            var edit: ObjectEdit?
            if kind == Self.editKind {
                guard let found = reader.edit(), let inner = reader.number(UInt16.self) else {
                    throw Unknown(version: version, kind: kind, detail: "edit")
                }
                (edit, changeKind) = (found, inner)
            }
            if changeKind == Self.auditedKind || changeKind == Self.addressedKind {
                let hasAddress: Bool = changeKind == Self.addressedKind
                guard let record = reader.act(hasAddress: hasAddress), let inner = reader.number(UInt16.self) else {
                    throw Unknown(version: version, kind: kind, detail: "audit record")
                }
                (act, changeKind) = (record, inner)
            }
            let change = try Self.change(kind: changeKind, &reader)
            guard let change else { throw Unknown(version: version, kind: kind, detail: "kind or body") }
            self.init(request: length == 0 ? nil : request, at: Timestamp(milliseconds: time), change: change)
            self.act = act
            self.edit = edit
        } catch let error as Unknown {
            throw error
        } catch {
            throw Unknown(version: version, kind: kind, detail: "\(error)")
        }
    }

    /// Nil for a kind or a binary body that is not known; throws what JSON throws.
    private static func change(kind: UInt16, _ reader: inout CommandReader) throws -> Change? {
        let body = reader.rest
        func json<Body: Codable>(_ type: Body.Type, _ wrap: (Body) -> Change) throws -> Change {
            wrap(try JSON.decodeExact(type, from: Data(body)))
        }
        switch kind {
        case 1: return try json(InitializeCluster.self, Change.initializeCluster)
        case 2: return try json(NodeRow.self, Change.putNode)
        case 3: return try json(PutApp.self, Change.putApp)
        case 4: return try json(ScaleService.self, Change.scaleService)
        case 5: return try json(AppChange.self, Change.restartApp)
        case 6: return try json(AppChange.self, Change.deleteApp)
        case 7: return try json(AppChange.self, Change.removeApp)
        case 8: return try json(AssignTasks.self, Change.assignTasks)
        case 9: return try json(StopTasks.self, Change.stopTasks)
        case 10: return try json(RecordTasks.self, Change.recordTasks)
        case 11: return try json(RemoveTasks.self, Change.removeTasks)
        case 12: return try json(EndRollout.self, Change.endRollout)
        case 13: return try json(PutVolume.self, Change.putVolume)
        case 14: return try json(VolumeChange.self, Change.deleteVolume)
        case 15: return try json(VolumeChange.self, Change.removeVolume)
        case 120: return try json(BeginVolumeMove.self, Change.beginVolumeMove)
        case 121: return try json(StepVolumeMove.self, Change.stepVolumeMove)
        case 122: return try json(PutVolumeBackup.self, Change.putVolumeBackup)
        case 123: return try json(RecordVolumeBackup.self, Change.recordVolumeBackup)
        case 128: return try json(PutBackupPlace.self, Change.putBackupPlace)
        case 129: return try json(PutVolumeProof.self, Change.putVolumeProof)
        case 200: return try json(RestoreVolume.self, Change.restoreVolume)
        case 201: return try json(RecordOldCopy.self, Change.recordOldCopy)
        case 202: return try json(RecordVolumeData.self, Change.recordVolumeData)
        case 16:
            guard let key = reader.key(), let condition = reader.condition(), let data = reader.text(),
                reader.rest.isEmpty
            else { return nil }
            return .putConfig(PutConfig(config: key, data: data, condition: condition))
        case 17:
            guard let key = reader.key(), let condition = reader.condition(), reader.rest.isEmpty else { return nil }
            return .deleteConfig(DeleteConfig(config: key, condition: condition))
        case 18: return reader.rest.isEmpty ? .compareState : nil
        case 19: return try json(AuthorityRow.self, Change.putAuthority)
        case 20: return try json(JoinTokenRow.self, Change.putJoinToken)
        case 21: return try json(JoinTokenChange.self, Change.removeJoinToken)
        case 22: return try json(AdmitNode.self, Change.admitNode)
        case 23: return try json(NodeChange.self, Change.removeNode)
        case 24: return try json(SetNode.self, Change.setNode)
        case 25: return try json(SetLiveness.self, Change.setLiveness)
        case 30: return try json(RotateJoinToken.self, Change.rotateJoinToken)
        case 31: return try json(CertificateChange.self, Change.changeCertificates)
        case 32: return try json(AuthorityChange.self, Change.changeAuthority)
        case 33: return try json(MoveTasks.self, Change.moveTasks)
        case 40: return try json(APITokenRow.self, Change.putAPIToken)
        case 41: return try json(APITokenChange.self, Change.removeAPIToken)
        case 46: return try json(SetCluster.self, Change.setCluster)
        case 35: return try json(NodeChange.self, Change.giveMember)
        case 36: return try json(SucceedCluster.self, Change.succeedCluster)
        case 50: return try json(RaiseLevel.self, Change.raiseLevel)
        case 51: return try json(SetNetwork.self, Change.setNetwork)
        case 55: return try json(RegistryLoginRow.self, Change.putRegistryLogin)
        case 56: return try json(RegistryLoginChange.self, Change.removeRegistryLogin)
        case 60: return try json(AppChange.self, Change.stopApp)
        case 61: return try json(AppChange.self, Change.startApp)
        case 62: return try json(RollBackApp.self, Change.rollBackApp)
        case 210: return try json(StageFile.self, Change.stageFile)
        case 70: return try json(PutSecret.self, Change.putSecret)
        case 71: return try json(SecretChange.self, Change.deleteSecret)
        case 80: return try json(PutJob.self, Change.putJob)
        case 81: return try json(JobChange.self, Change.startJob)
        case 82: return try json(EndJob.self, Change.endJob)
        case 83: return try json(JobChange.self, Change.removeJob)
        case 84: return try json(PutCron.self, Change.putCron)
        case 85: return try json(SetCron.self, Change.setCron)
        case 86: return try json(CronChange.self, Change.deleteCron)
        case 87: return try json(FireCron.self, Change.fireCron)
        case 88: return try json(RecordActs.self, Change.recordActs)
        case 90: return try json(ChangeAlerts.self, Change.changeAlerts)
        case 91: return try json(AnswerAlert.self, Change.answerAlert)
        case 92: return try json(NotifyTargetRow.self, Change.putNotifyTarget)
        case 93: return try json(NotifyTargetChange.self, Change.removeNotifyTarget)
        case 94: return try json(SwitchAlertRule.self, Change.switchAlertRule)
        case 100: return try json(PutWebRoute.self, Change.putWebRoute)
        case 101: return try json(WebRouteChange.self, Change.removeWebRoute)
        case 102: return try json(WebCertificateRow.self, Change.putWebCertificate)
        case 103: return try json(SetACME.self, Change.setACME)
        case 104: return try json(PutAutoscaler.self, Change.putAutoscaler)
        case 260: return try json(SetDomain.self, Change.setDomain)
        case 133: return try json(SetWebFronts.self, Change.setWebFronts)
        case 134: return try json(RecordScalingFault.self, Change.recordScalingFault)
        case 105: return try json(PutNetworkPolicy.self, Change.putNetworkPolicy)
        case 106: return try json(NetworkPolicyChange.self, Change.removeNetworkPolicy)
        case 107: return try json(SetNetworkDefault.self, Change.setNetworkDefault)
        case 112: return try json(EgressChange.self, Change.changeEgress)
        case 220: return try json(TenantPolicyChange.self, Change.changeTenantPolicy)
        case 113: return try json(PutExternalService.self, Change.putExternalService)
        case 132: return try json(ExternalServiceChange.self, Change.removeExternalService)
        case 108: return try json(PutWeights.self, Change.putWeights)
        case 109: return try json(ChangeWeights.self, Change.changeWeights)
        case 115: return try json(PauseTasks.self, Change.pauseTasks)
        case 140: return try json(ReloadTasks.self, Change.reloadTasks)
        case 116: return try json(ChangeService.self, Change.changeService)
        case 118: return try json(PassReleaseCommand.self, Change.passReleaseCommand)
        case 119: return try json(SwitchTraffic.self, Change.switchTraffic)
        case 126: return try json(LogTargetRow.self, Change.putLogTarget)
        case 127: return try json(LogTargetChange.self, Change.removeLogTarget)
        case 270: return try json(NodeEvent.self, Change.recordNodeEvent)
        case 271: return reader.rest.isEmpty ? .correctTime : nil
        case 240: return try json(ImportState.self, Change.importState)
        case 230: return try json(ChangeRecords.self, Change.changeRecords)
        case 231: return try json(ChangeServiceSize.self, Change.changeServiceSize)
        case 130: return try json(GuideRollout.self, Change.guideRollout)
        case 124: return try json(PutQuota.self, Change.putQuota)
        case 125: return try json(QuotaChange.self, Change.removeQuota)
        case 114: return try json(RenameVolume.self, Change.renameVolume)
        case 131: return try json(RenameApp.self, Change.renameApp)
        case 117: return try json(RecordDevices.self, Change.recordDevices)
        case 110: return try json(RecordNodeKey.self, Change.recordNodeKey)
        default: return nil
        }
    }

    private func encoded(_ kind: UInt16, _ body: some Codable) throws -> [UInt8] {
        let json = try JSON.encodeExact(body)
        return try encoded(kind, reserving: json.count) { $0.bytes.append(contentsOf: json) }
    }

    private func encoded(
        _ kind: UInt16, reserving bodyBytes: Int, _ body: (inout CommandWriter) -> Void
    ) throws -> [UInt8] {
        let requestBytes = request?.utf8.count ?? 0
        guard requestBytes <= Self.requestBytesMax else {
            throw Problem(
                .badRequest, "the request id is too long: \(requestBytes) bytes",
                hint: "use at most \(Self.requestBytesMax) bytes")
        }
        var writer = CommandWriter()
        let actBytes: Int = act.map { 96 + $0.name.utf8.count } ?? 0
        writer.bytes.reserveCapacity(Self.headBytes + requestBytes + actBytes + bodyBytes)
        writer.put(Self.formatVersion)
        let innerKind: UInt16 = act == nil ? kind : act?.address == nil ? Self.auditedKind : Self.addressedKind
        writer.put(edit == nil ? innerKind : Self.editKind)
        writer.put(Self.clamped(at))
        writer.put(UInt16(requestBytes))
        if let request { writer.bytes.append(contentsOf: request.utf8) }
        if let edit {
            writer.put(text: edit.object)
            writer.put(condition: edit.checkedAt.map(Precondition.version) ?? Precondition.none)
            writer.put(innerKind)
        }
        if let act {
            writer.put(act: act)
            writer.put(kind)
        }
        body(&writer)
        return writer.bytes
    }

    // MARK: - The leader's stamp

    private static func clamped(_ time: Timestamp) -> Int64 {
        min(max(time.milliseconds, times.lowerBound), times.upperBound)
    }

    /// Overwrites the time of an encoded command in place; costs the same for every command.
    /// - Returns: false when the bytes are no command of this format; they are as they were then.
    @discardableResult
    public static func stamp(_ bytes: inout [UInt8], at time: Timestamp) -> Bool {
        guard hasHead(bytes) else { return false }
        let value = clamped(time)
        for offset in 0..<8 { bytes[timeOffset + offset] = UInt8(truncatingIfNeeded: value >> Int64(56 - 8 * offset)) }
        return true
    }

    /// The time of an encoded command; nil when the bytes are no command of this format.
    public static func time(of bytes: [UInt8]) -> Timestamp? {
        guard hasHead(bytes) else { return nil }
        var reader = CommandReader(bytes[timeOffset...])
        return reader.number(Int64.self).flatMap { times.contains($0) ? Timestamp(milliseconds: $0) : nil }
    }

    /// Whether encoded bytes are a `compareState`.
    static func isComparison(_ bytes: [UInt8]) -> Bool {
        hasHead(bytes) && bytes[2] == 0 && bytes[3] == 18
    }

    /// Whether encoded bytes are a `recordTasks`.
    public static func isTaskReport(_ bytes: [UInt8]) -> Bool {
        hasHead(bytes) && bytes[2] == 0 && bytes[3] == 10
    }

    private static func hasHead(_ bytes: [UInt8]) -> Bool {
        bytes.count >= headBytes && bytes[0] == UInt8(formatVersion >> 8) && bytes[1] == UInt8(formatVersion & 255)
    }
}

// MARK: - Fields

/// Conditions as bytes: 0 none, 1 absent, 2 a version (u64). Texts: u32 length and UTF-8. Keys: namespace
/// and name as texts.
private struct CommandWriter {
    var bytes: [UInt8] = []

    mutating func put<Value: FixedWidthInteger>(_ value: Value) {
        withUnsafeBytes(of: value.bigEndian) { bytes.append(contentsOf: $0) }
    }

    mutating func put(text: String) {
        put(UInt32(truncatingIfNeeded: text.utf8.count))
        bytes.append(contentsOf: text.utf8)
    }

    mutating func put(key: ObjectKey) {
        put(text: key.namespace)
        put(text: key.name)
    }

    /// The time of the record is that of the command.
    mutating func put(act: Act) {
        for text in [act.actor, act.what, act.kind, act.namespace, act.name, act.app ?? "", act.source ?? ""] {
            put(text: text)
        }
        put(UInt16(clamping: act.times))
        if let address = act.address { put(text: address) }
    }

    mutating func put(condition: Precondition) {
        switch condition {
        case .none: bytes.append(0)
        case .absent: bytes.append(1)
        case .version(let version):
            bytes.append(2)
            put(version)
        }
    }
}

/// Every length is checked against what is there before anything is made from it.
private struct CommandReader {
    private(set) var rest: ArraySlice<UInt8>

    init(_ bytes: ArraySlice<UInt8>) {
        rest = bytes
    }

    mutating func number<Value: FixedWidthInteger>(_ type: Value.Type) -> Value? {
        let width = MemoryLayout<Value>.size
        guard rest.count >= width else { return nil }
        let value = rest.withUnsafeBytes { $0.loadUnaligned(as: Value.self) }
        rest = rest.dropFirst(width)
        return Value(bigEndian: value)
    }

    mutating func text(bytes count: Int) -> String? {
        guard count <= rest.count else { return nil }
        defer { rest = rest.dropFirst(count) }
        return rest.withUnsafeBufferPointer { buffer in
            let bytes = UnsafeBufferPointer(rebasing: buffer[..<count])
            // The validating initializer is not specialized, and ASCII needs no validation.
            let isASCII: Bool = bytes.reduce(0, |) < 0x80
            return isASCII ? String(decoding: bytes, as: UTF8.self) : String(validating: bytes, as: UTF8.self)
        }
    }

    mutating func text() -> String? {
        guard let count = number(UInt32.self) else { return nil }
        return text(bytes: Int(count))
    }

    mutating func key() -> ObjectKey? {
        guard let namespace = text(), let name = text() else { return nil }
        return ObjectKey(namespace: namespace, name: name)
    }

    mutating func edit() -> ObjectEdit? {
        guard let object = text(), let condition = condition() else { return nil }
        switch condition {
        case .none: return ObjectEdit(object: object, checkedAt: nil)
        case .version(let index): return ObjectEdit(object: object, checkedAt: index)
        case .absent: return nil
        }
    }

    mutating func act(hasAddress: Bool) -> Act? {
        guard let actor = text(), let what = text(), let kind = text(), let namespace = text(), let name = text(),
            let app = text(), let source = text(), let times = number(UInt16.self)
        else { return nil }
        var act = Act(
            at: Timestamp(milliseconds: 0), actor: actor, what: what, kind: kind, namespace: namespace, name: name,
            app: app.isEmpty ? nil : app, times: Int(times))
        act.source = source.isEmpty ? nil : source
        guard hasAddress else { return act }
        act.address = text()
        return act.address == nil ? nil : act
    }

    mutating func condition() -> Precondition? {
        switch number(UInt8.self) {
        case 0: return Precondition.none
        case 1: return .absent
        case 2: return number(UInt64.self).map(Precondition.version)
        default: return nil
        }
    }
}
