// SPDX-License-Identifier: Apache-2.0
internal import Model

extension Applier {
    /// Marks the routes that would inherit a login or an address list, so that their clients keep their access.
    /// The mark is outside the spec, so a deploy of an unchanged file leaves it.
    func keepRoutesPublic() throws {
        let view: StateView = StateView(db: db)
        let inheritance: RouteInheritance = try RouteInheritance(view)
        for row in try view.webRoutes() where try !inheritance.inherited(by: row).isOpen {
            try keep(RouteAccess(), for: row.address)
        }
    }
}
