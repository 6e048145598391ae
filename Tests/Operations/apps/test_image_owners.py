# SPDX-License-Identifier: Apache-2.0
"""An admin's builds and logins stay in their namespace. slow_image_owners.py has the other front ends."""

from apps.image_owners import OwnerTest


class ImageOwners(OwnerTest):
    def test_a_build_and_a_login_of_an_admin_stay_in_the_namespace_of_the_deploy(self):
        self.prepare()
        private, _ = self.registry.push("billing")
        # A host path gives the service access to its node.
        self.one.cli("up", self.project("main", volumes=["/etc/hostname:/host:ro"]), "--namespace", "payments")
        self.one.cli("deploy", "billing", "--image", private, env=self.docker_login())
        self.assertEqual((self.source("payments"), self.logins()), ("main", ["default"]))
        pinned = [f"shop-web@{self.digest('shop', 'payments')}", f"{private[:-2]}@{self.digest('billing', 'default')}"]
        self.assert_private("shop-web", private, *pinned)
        self.assertEqual(self.one.json("image", "ls", env=self.agency)["items"], [])

        self.one.cli("image", "tag", "shop-web", "shop-web", "--cluster-wide", env={"HIVEMIND_NAMESPACE": "payments"})
        shared = self.one.cli("run", "--rm", "shop-web", "--", "cat", "/source", env=self.agency)
        self.assertEqual(shared.stdout, "main")
