// SPDX-License-Identifier: Apache-2.0
import Foundation
import TestSupport
import Testing

extension BlackBox.Page {
    /// The page looks as in the pictures of the documents; `UPDATE_GOLDEN=1` takes them anew.
    static func look(_ browser: Browser) async throws {
        let views = [
            ("overview", "", 1280), ("app", "apps/default/web", 1280), ("phone", "apps", 390),
        ]
        for (name, place, width) in views {
            _ = try await browser.run("location.hash = '#/\(place)'")
            try await eventually("`\(place)` stands") {
                try await browser.run("document.querySelector('#main .wait, #side .wait') === null").bool == true
            }
            if name == "app" { try await browser.click("theme") }
            let seen = try await browser.picture(width: width, height: 800)
            if name == "app" { try await browser.click("theme") }
            let kept = URL(fileURLWithPath: "\(Repository.root)/docs/pictures/\(name).webp")
            if ProcessInfo.processInfo.environment["UPDATE_GOLDEN"] == "1" { try seen.write(to: kept) }
            let difference = try await browser.difference(seen, Data(contentsOf: kept))
            #expect(difference < 15, "percent of `\(name)` that differ from docs/pictures")
        }
    }
}
