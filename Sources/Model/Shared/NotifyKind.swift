// SPDX-License-Identifier: Apache-2.0

public enum NotifyKind: String, Hashable, Codable, Sendable, CaseIterable {
    /// The alert as JSON, by POST.
    case webhook
    /// A line of text, as Slack and what speaks like it take it.
    case slack
    /// A message of plain text, by a mail server.
    case mail
}

/// What somebody is told of.
public enum NotifyTopic: String, Hashable, Codable, Sendable, CaseIterable {
    /// That something needs a look, and that it is over.
    case alerts
    /// How jobs ended.
    case jobs
}
