// SPDX-License-Identifier: Apache-2.0
package import Model

package struct AgentError: ReasonError {
    package var reason: Reason

    package init(reason: Reason) {
        self.reason = reason
    }
}
