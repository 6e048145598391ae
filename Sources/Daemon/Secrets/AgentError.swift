// SPDX-License-Identifier: Apache-2.0
internal import Model

struct AgentError: ReasonError {
    var reason: Reason
}
