# SPDX-License-Identifier: Apache-2.0
"""Pulls from a registry that breaks downloads off and lets passwords expire. slow_pulls.py has the other cases."""

from apps.registries import MIB, RegistryTest


class Pulls(RegistryTest):
    def test_a_pull_continues_where_it_failed_and_fetches_each_manifest_once(self):
        image, (finished, broken) = self.registry.push("resumed", MIB, 3 * MIB)
        self.registry.breaks[broken] = 2 * MIB
        self.one.cli("image", "pull", image, code=1)
        self.registry.breaks.clear()
        self.one.cli("image", "pull", image)
        for layer in (finished, broken):
            self.assertEqual(self.registry.sent[layer], self.registry.size(layer))
        self.assertEqual(len(self.registry.manifest_downloads("resumed")), 2)

    def test_the_cli_asks_the_credential_program_again_when_the_password_has_expired(self):
        image, _ = self.registry.push("private")
        for login, note in (("AWS:monday", "requires a login"), ("AWS:tuesday", "rejected the stored login")):
            self.registry.logins = [login]
            self.assertIn(note, self.one.cli("image", "pull", image, env=self.docker_environment(login)).stderr)
