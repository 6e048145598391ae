// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles

/// The functions of libpq, as libpq-fe.h declares them.
struct PostgresLibrary: Sendable {
    typealias Handle = OpaquePointer
    typealias Text = UnsafePointer<CChar>
    typealias NoticeReceiver = @convention(c) (Handle?, Handle?) -> Void

    static let shared = Result { try PostgresLibrary() }

    let connect: @convention(c) (Text) -> Handle?
    let finish, clear: @convention(c) (Handle) -> Void
    let status, socket, streamRows, resultStatus, fieldCount: @convention(c) (Handle) -> Int32
    let errorText: @convention(c) (Handle) -> Text?
    let parameter: @convention(c) (Handle, Text) -> Text?
    let setNoticeReceiver: @convention(c) (Handle, NoticeReceiver, Handle?) -> Handle?
    let send: @convention(c) (Handle, Text, Int32, Handle?, Handle?, Handle?, Handle?, Int32) -> Int32
    let nextResult: @convention(c) (Handle) -> Handle?
    let errorField, fieldName: @convention(c) (Handle, Int32) -> Text?
    let fieldType, fieldModifier: @convention(c) (Handle, Int32) -> Int32
    let isNull: @convention(c) (Handle, Int32, Int32) -> Int32
    let value: @convention(c) (Handle, Int32, Int32) -> Text?

    private init() throws {
        let library = try SharedLibrary("libpq.so.5", package: "libpq5")
        connect = try library.function("PQconnectdb")
        finish = try library.function("PQfinish")
        clear = try library.function("PQclear")
        status = try library.function("PQstatus")
        socket = try library.function("PQsocket")
        streamRows = try library.function("PQsetSingleRowMode")
        resultStatus = try library.function("PQresultStatus")
        fieldCount = try library.function("PQnfields")
        errorText = try library.function("PQerrorMessage")
        parameter = try library.function("PQparameterStatus")
        setNoticeReceiver = try library.function("PQsetNoticeReceiver")
        send = try library.function("PQsendQueryParams")
        nextResult = try library.function("PQgetResult")
        errorField = try library.function("PQresultErrorField")
        fieldName = try library.function("PQfname")
        fieldType = try library.function("PQftype")
        fieldModifier = try library.function("PQfmod")
        isNull = try library.function("PQgetisnull")
        value = try library.function("PQgetvalue")
    }
}
