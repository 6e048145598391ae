// SPDX-License-Identifier: Apache-2.0

/// The endpoints for networks and their diagnosis.
public enum NetworkAPI {
    public static let list = Endpoint<NoBody, ItemList<NetworkView>>(
        .get, "/v1/networks", access: .read(.network), group: .network, summary: "List networks")
    public static let get = Endpoint<NoBody, NetworkView>(
        .get, "/v1/networks/{name}", access: .read(.network), group: .network, summary: "Show a network")
    public static let doctor = Endpoint<NoBody, NetworkDoctorView>(
        .get, "/v1/network/doctor", access: .read(.network), group: .network,
        summary: "Test the network paths between nodes")
    public static let addresses = Endpoint<NoBody, AddressCheckView>(
        .get, "/v1/network/addresses", access: .read(.network), group: .network,
        summary: "Compare allocated addresses with those in the kernel")
}
