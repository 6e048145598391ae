// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
internal import Model
package import Projects

/// Sends the secrets and configs of an app with its deploy, so that they are one release.
package struct FileUploads: Sendable {
    private let files: [ProjectPlan.GivenFile]

    package init(files: [ProjectPlan.GivenFile]) { self.files = files }

    /// Adds the files to a request for a plan. Those that do not fit are described by a mark.
    package func describe(in request: inout PutAppRequest, _ client: Client) async throws {
        guard !files.isEmpty else { return }
        var given = request.given ?? [:]
        for file in files {
            do throws(Problem) { try file.upload.validate() } catch { throw CLIError(error) }
            guard try await file.isNew(client) else { continue }
            given["\(file.upload.key)"] = PutAppRequest.mark(of: file.content.bytes)
        }
        (request.given, request.files) = (given, fitting)
    }

    /// Adds the files to a deploy request, and uploads those that do not fit.
    package func send(with request: inout PutAppRequest, to app: String, _ client: Client) async throws {
        guard !files.isEmpty else { return }
        var entries = fitting
        for index in entries.indices where entries[index].data == nil {
            entries[index].staged = try await client.call(AppAPI.stageFile, app, body: files[index].upload).value.staged
        }
        request.files = entries
    }

    /// All files, each with its content as long as the request has space for it. The smallest come first, because the
    /// daemon needs the content of a password to see whether `secret set` has replaced it.
    private var fitting: [AppFile] {
        var space: Int = AppFile.inlineBytesMax
        var entries: [AppFile] = files.map(\.upload)
        for (size, index) in zip(files.map(\.content.bytes.count), files.indices).sorted(by: <) {
            if size <= space { space -= size } else { entries[index].data = nil }
        }
        return entries
    }
}

extension ProjectPlan.GivenFile {
    fileprivate var upload: AppFile { AppFile(kind: kind, name: name, data: content, shared: isShared ? true : nil) }
}
