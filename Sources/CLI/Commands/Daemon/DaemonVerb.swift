// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

/// A verb that `hivemindd` runs. `hivemind` only parses it, so help, completion and usage errors work without `hivemindd`.
package protocol DaemonVerb: AsyncParsableCommand {}
