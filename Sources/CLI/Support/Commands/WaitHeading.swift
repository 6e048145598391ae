// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

extension OptionGroup where Value == WaitOptions {
    /// An `@OptionGroup` without arguments lists these options under their own heading.
    package init() { self.init(title: "Waiting") }
}
