# SPDX-License-Identifier: Apache-2.0
"""Pulls from a registry that breaks downloads off and lets passwords expire. slow_pulls.py has the other cases."""

import tarfile

from apps.layer_cases import CAPABILITY, LayerTest, directory, large_layer, member
from apps.registries import MIB


class Pulls(LayerTest):
    def test_large_layers_have_the_files_that_containerd_gives_them(self):
        attributes = {"SCHILY.xattr.security.capability": CAPABILITY, "SCHILY.xattr.user.note": "x"}
        usual = [
            directory(".", mode=0o700),
            directory("srv", mode=0o2750, uid=70, gid=3_000_000, mtime=1_700_000_000.25),
            member("srv/su", content=b"su", mode=0o4755, uid=70, pax_headers=attributes),
            member("srv/su2", tarfile.LNKTYPE, linkname="srv/su", mode=0o4755, uid=70, pax_headers=attributes),
            member("srv/" + "long" * 50, tarfile.SYMTYPE, linkname="/etc/passwd", uid=5),
            member("srv/null", tarfile.CHRTYPE, devmajor=1, devminor=3),
            member("srv/pipe", tarfile.FIFOTYPE),
        ]
        deletions = [member(".wh.mnt"), directory("srv"), member("srv/.wh..wh..opq"), member("srv/new")]
        layers = [large_layer("usual", *usual), large_layer("deletions", *deletions)]
        # Only the base layer says that everybody may write to /tmp.
        layers.append(large_layer("orphan", member("tmp/file")))
        image, _ = self.registry.push_layers("kinds", layers)
        self.assertEqual(self.pull_like_containerd(image), ["usual", "deletions"])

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
