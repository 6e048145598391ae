// SPDX-License-Identifier: Apache-2.0

public enum BuildInfo {
    /// Of this program, as released: three numbers.
    public static let version = "0.6.0"
    public static let apiVersion = "v1"
}
