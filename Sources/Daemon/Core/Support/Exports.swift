// SPDX-License-Identifier: Apache-2.0
// This spares the users of this module an import.
@_exported public import Idioms
