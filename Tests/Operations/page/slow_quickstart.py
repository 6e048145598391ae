# SPDX-License-Identifier: Apache-2.0
"""The script of the quickstart video still matches the web UI."""

import json
import tempfile
import unittest
from pathlib import Path

from nodes import run

from page import quickstart


class Quickstart(unittest.TestCase):
    def test_the_tour_is_recorded_as_a_video(self):
        video = Path(self.enterContext(tempfile.TemporaryDirectory()), "quickstart.mp4")
        quickstart.record(video)
        [stream] = json.loads(run("ffprobe", "-show_streams", "-of", "json", video).stdout)["streams"]
        self.assertEqual((stream["width"], stream["height"]), quickstart.SIZE)
        self.assertGreater(float(stream["duration"]), 25)
