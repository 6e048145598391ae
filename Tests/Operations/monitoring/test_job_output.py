# SPDX-License-Identifier: Apache-2.0
"""The output of `job run`, which asks for the newest lines several times."""

from nodes import NodeTest


class JobOutput(NodeTest):
    def test_a_burst_of_lines_is_printed_once(self):
        cluster = self.real_cluster(1)
        script = "seq 60000; yes same | head -n 5000; sleep 1"
        result = cluster[0].cli("job", "run", "burst", "--image", cluster.import_image(), "--", "sh", "-c", script)
        lines = [line for line in result.stdout.splitlines() if line.isdigit() or line == "same"]
        self.assertTrue(lines == [*map(str, range(1, 60001)), *["same"] * 5000], f"got {len(lines)} lines")
