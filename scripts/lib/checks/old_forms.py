# SPDX-License-Identifier: Apache-2.0
"""Keeps a second mechanism for a job out of the source, where a shared one exists."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from .swift_source import SwiftSource
from .tree import Violation


@dataclass(frozen=True)
class OldForm:
    pattern: str
    """Matches the code of a file, which has no comments and no string contents."""
    advice: str
    example: str
    """Code that the pattern must match. A test checks that."""
    folder: str = "Sources/"
    exceptions: Mapping[str, str] = field(default_factory=dict)
    """Files that may match, by their path below `folder`, each with its reason."""


FORMS: list[OldForm] = [
    # The backend.
    OldForm(
        r"\bextension NodeBackend\b",
        "`NodeBackend` has only the write path and the reads; give the feature a type that holds the backend",
        "extension NodeBackend {}",
        "Sources/Daemon/",
        {
            "Core/Backend/Admission/AdmissionCheck.swift": "every write passes the admission policies",
            "Core/Backend/Admission/AdmissionScans.swift": "the policies judge the scans of images",
            "Core/Backend/Admission/WorkloadGuard.swift": "every write passes the caller's permissions",
            "Core/Backend/DryWrites.swift": "any write can be a dry run",
            "Core/Backend/Grants/GrantWrites.swift": "a write stores the grants of its work",
            "Core/Backend/Grants/Grants.swift": "stored work writes with its grant",
            "Core/Backend/RecordUpdates.swift": "it repeats a conditional write",
            "Core/Backend/ServerConformances.swift": "the HTTP server authenticates and audits through the backend",
            "Core/Backend/ServiceOperator.swift": "an operator can reject a write",
            "Core/Backend/SharedWrites/SharedWriteGuard.swift": "every write passes the guard against shared writes",
        },
    ),
    #
    # Routes.
    OldForm(
        r"\bRoute\([\w.]+(, reads: \.\w+)?\) \{[^{}]*\.json\(list, index: list\.index\)",
        "use `Route.list`",
        "Route(A.list) { _ in let list = try await all(); return try .json(list, index: list.index) }",
    ),
    OldForm(
        r"\bRoute\([\w.]+, reads: \.\w+\) \{[^{}]*appliedIndex[^{}]*try \.json\([^{}]*, index: index[,)]",
        "use `Route.get` or `Route.list`",
        "Route(A.get, reads: .local) { _ in let index = backend.appliedIndex; return try .json(one, index: index) }",
    ),
    OldForm(
        r"return try \.json\(\s*written\.value, written\.created\b",
        "use `Route.put`",
        "return try .json(written.value, written.created ? .created : .ok, index: written.index)",
        exceptions={"Daemon/Core/Backend/RouteBuilders.swift": "the builder itself"},
    ),
    OldForm(
        r"\bRoute\([\w.]+(, dryRun: \.\w+)?\) \{[^{}]*APIReply\(\s*\.noContent,\s*index: try\b",
        "use `Route.delete`",
        "Route(A.delete) { _ in APIReply(.noContent, index: try await remove()) }",
    ),
    OldForm(
        r"namespaceFilter\(\) \?\? ObjectKey\.default|(hasBody|readableBytes > 0)\s+\? try request\.json\(for:",
        "use `APIRequest.namespace` or `APIRequest.optionalJSON`",
        "try request.namespaceFilter() ?? ObjectKey.defaultNamespace",
        exceptions={"Daemon/Server/HTTP/APIRequest.swift": "defines them"},
    ),
    #
    # Verbs.
    OldForm(
        r"\bTask\.sleep\(|\bContinuousClock\b",
        "wait with Terminal.pause, sleep and elapsed, so that tests can replace the clock",
        "try await Task.sleep(for: .seconds(1))",
        folder="Sources/CLI/Commands/",
        exceptions={
            "Helm/HelmProgram.swift": "blocks on the output of a child process",
            "Storage/Secret/SecretSource.swift": "blocks on the exit of a child process",
        },
    ),
    OldForm(
        r"untilInterrupted\(\{[^\n]*\}\) else \{\s*throw|: (?:Bool|Void)\? = try await [\w.]*untilInterrupted",
        "use Terminal.wait(interrupted:hint:) if Ctrl-C is an error",
        "let isDone: Bool? = try await terminal.untilInterrupted {",
        folder="Sources/CLI/",
    ),
    OldForm(
        r"show\(json: (\w+)\.body, names: \1\.value\.items\.map\(\\\.name\)\) \{ table\.rendered\(\$0\) \}",
        "show a list with Output.show(_:name:as:)",
        "try output.show(json: list.body, names: list.value.items.map(\\.name)) { table.rendered($0) }",
        folder="Sources/CLI/",
    ),
    OldForm(
        r"\.(?:result|client)\(namespace: scope\.namespace\)"
        r"|let output = try global\.result\((\w*)\)\s+let client = global\.client\(\1\)\n",
        "use global.connect(scope), or global.client(scope) or global.result(scope) for one of the two",
        "let client = global.client(namespace: scope.namespace)",
        folder="Sources/CLI/Commands/",
    ),
    OldForm(
        r"EachOf\.run\(names\) \{ name in\s+let reply = try await client\.send\(\w+\.delete, name\b",
        "delete objects by name with Deletion",
        "try await EachOf.run(names) { name in\n let reply = try await client.send(SecretAPI.delete, name)",
        folder="Sources/CLI/Commands/",
        exceptions={"Cluster/Node/NodeRemove.swift": "it warns of lost data, and says `remove` instead of `delete`"},
    ),
    OldForm(
        r"\? \.standardInput : \.file\(\w+\)",
        "use InputSource(argument:)",
        "file.isEmpty ? .standardInput : .file(file)",
        folder="Sources/CLI/Commands/",
    ),
    #
    # Loops and queues.
    OldForm(
        r"\bRounds\(|\bvar hasWork\b|\bcancelWhenGracefulShutdown \{[^{}]*\bwhile (true|!Task\.isCancelled) \{\s*"
        r"(do \{ try await Task\.sleep|guard await Clock\.tick)",
        "make a service that repeats a round a `NodeLoop`",
        "await cancelWhenGracefulShutdown { while true { do { try await Task.sleep(for: pause) } catch { return }",
        "Sources/Daemon/",
        {"Apps/GitSources/Controller/SourceCleaner.swift": "it sleeps for a day without a write, not for 30 s"},
    ),
    OldForm(
        r"\bvar waiters: \[\(?[^\]\n]*\bticket\b|\bFairQueue\(",
        "wait for one of a fixed number of slots with `FairSlots`",
        "var waiters: [(ticket: UInt64, continuation: CheckedContinuation<Bool, Never>)] = []",
        exceptions={"Base/Programs/Slots/FairSlots.swift": "it is the mechanism"},
    ),
    #
    # Files, formats and other programs.
    OldForm(
        r"\bHelmAPI\.(begin|end)\b",
        "send the whole operation with `ManifestSender`, so that a killed CLI leaves no half release (ADR 42)",
        "client.call(HelmAPI.begin, name, body: request)",
        folder="Sources/CLI/",
    ),
    OldForm(
        r"\bimport (Compose|Projects|Kubernetes)\b",
        "read a caller's file in a `ChildFunction`, as `FileChecks` does (ADR 40)",
        "internal import Projects",
        folder="Sources/Daemon/",
        exceptions={
            "Apps/GitSources/Plan/SourceVariables.swift": "it only checks the names of variables",
            "Apps/GitSources/Plan/VariableDefinition.swift": "it splits a small `.env` file, and expands nothing",
            "Apps/Projects/ProjectTranslator.swift": "its child function reads projects",
            "Apps/Templates/TemplateWorker.swift": "its child function reads templates",
            "Server/Routes/Apps/FileChecks.swift": "its child functions read Compose files and model definitions",
        },
    ),
    OldForm(
        r"\bimport (ArgumentParser|Console)\b",
        "the daemon uses this code too; put flags and output in Sources/CLI",
        "internal import ArgumentParser",
        folder="Sources/Formats/",
    ),
    OldForm(
        r"throws \{\s*var \w+ = encoder\.container\(keyedBy: CodingKeys\.self\)"
        r"(\s*try \w+\.encode(IfPresent)?\((\w+), forKey: \.\3\))+\s*\}",
        "let the compiler write this encoder, and mark the properties that are written as null with @OrNull",
        "throws {\nvar keys = encoder.container(keyedBy: CodingKeys.self)\ntry keys.encode(name, forKey: .name)\n}",
    ),
    OldForm(
        r"\bflock\(",
        "lock a file with FileLock",
        "while flock(descriptor, LOCK_EX) != 0 {}",
        exceptions={
            "Base/Programs/Files/FileLock.swift": "the shared mechanism",
            "Executables/hivemind-log/RotatingFile.swift": "this small program links no other module",
        },
    ),
    OldForm(
        r"\bf(data)?sync\(",
        "write a durable file with replaceFile or DraftFile, and sync a directory with syncToDisk",
        "guard fsync(descriptor) == 0 else { return }",
        exceptions={
            "Base/Programs/Files/DraftFile.swift": "the shared mechanism",
            "Raft/Log/POSIXLogDirectory.swift": "the simulator replaces the log's disk",
            "Volumes/Directory.swift": "syncs a directory that is already open",
            "Runtime/ContainerRuntime/Container/FileDelivery.swift": "syncs an extended attribute",
            "Runtime/ContainerRuntime/Disk/ReserveFile.swift": "makes the release of blocks durable",
            "Daemon/Core/Backend/PendingActs.swift": "appends to a file",
            "Daemon/Core/Replication/Files/NodeDirectory.swift": "copies a tree, which is renamed as a whole",
            "Daemon/Node/Upgrade/Installation.swift": "stages several programs before it renames any",
            "Daemon/Data/Models/WeightsFolder.swift": "resumes a partial download",
            "Daemon/Data/Volumes/Delta/OpenFile.swift": "also patches files in place",
            "Daemon/Data/Volumes/VolumeEdit.swift": "checks a condition and renames under one lock",
            "Daemon/Data/Volumes/VolumeFile.swift": "another cluster may replace its draft",
        },
    ),
    OldForm(
        r"\bProtobufSerializer\b",
        "call containerd with `ContainerdClient.call` or `stream`; generate no gRPC client",
        "serializer: GRPCProtobuf.ProtobufSerializer<Request>()",
        exceptions={"Runtime/ContainerRuntime/Containerd/ContainerdClient.swift": "it is the shared call"},
    ),
]


def check(files: list[SwiftSource], forms: Sequence[OldForm] = FORMS) -> Iterator[Violation]:
    for form in forms:
        pattern = re.compile(form.pattern)
        unused = set(form.exceptions)
        for file in files:
            match = file.path.startswith(form.folder) and pattern.search(file.code)
            if not match:
                continue
            name = file.path.removeprefix(form.folder)
            unused.discard(name)
            if name not in form.exceptions:
                yield Violation(file.path, file.code.count("\n", 0, match.start()) + 1, form.advice)
        for name in sorted(unused):
            yield Violation(form.folder + name, 1, "needs no exception; remove it from old_forms.py")
