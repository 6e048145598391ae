// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

extension Option {
    package init<Element: ExpressibleByArgument>(_ help: String, valueName: String) where Value == Element? {
        self.init(help: ArgumentHelp(help, valueName: valueName))
    }

    package init(wrappedValue: [String], _ help: String, valueName: String) where Value == [String] {
        self.init(wrappedValue: wrappedValue, help: ArgumentHelp(help, valueName: valueName))
    }
}
