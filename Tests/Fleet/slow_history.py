# SPDX-License-Identifier: Apache-2.0
"""The limits of the hub's history. Reaching them takes hundreds of disk syncs."""

from hub import HubTest


class History(HubTest):
    def test_old_commands_are_deleted(self):
        oslo, commands = self.cluster("oslo"), []
        for _ in range(502):
            commands.append(oslo.queue())
            oslo.result(commands[-1])
        paths = [f"agents/oslo/commands/{command['id']}" for command in (commands[0], commands[5])]
        self.assertEqual([self.hub.call("GET", path, self.hub.admin_token)[0] for path in paths], [404, 200])

    def test_old_rollouts_are_deleted(self):
        oslo = self.cluster("oslo")
        body = {"command": {"type": "delete", "payload": {"name": "web"}}, "clusters": ["oslo"]}
        for _ in range(103):
            oslo.result(self.hub.admin("POST", "rollouts", body)["steps"][0])
        self.assertEqual(len(self.hub.admin("GET", "rollouts")["items"]), 101)
