#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Pushes the image whose pull is measured, and prints the SHA-256 of each layer.

    Benchmarks/layers.py HOST:PORT NAME TAG

Five layers with 60 MB in all as they are sent: two of a few files that do not compress, three of many files of text.
Layer N holds the directory /layerN, and no other image has it. The same arguments give the same bytes.
"""

import gzip
import os
import random
import runpy
import string
import sys
import types

demo = types.SimpleNamespace(**runpy.run_path(os.path.join(os.path.dirname(__file__), "../scripts/demo-image")))
dice = random.Random(1)

# Megabytes as they are sent, and whether it is text.
LAYERS = [(10, True), (25, False), (7, True), (15, False), (3, True)]
TEXT_FILE_BYTES = 50_000
NOISE_FILE_BYTES = 5_000_000


def packed(data, level):
    return gzip.compress(data, compresslevel=level, mtime=0)


def make_text():
    words = ["".join(dice.choices(string.ascii_lowercase, k=dice.randint(3, 10))) for _ in range(1000)]
    return " ".join(dice.choices(words, k=300_000)).encode()


def make_layer(folder, files):
    entries = [demo.entry(f"{folder}/{number}", 0o644, data) for number, data in enumerate(files)]
    return demo.layer([demo.entry(f"{folder}/", 0o755), *entries])


def make_tars(scale=1, level=6):
    text = make_text()
    packed_file_bytes = len(packed(text, level)) / len(text) * TEXT_FILE_BYTES
    for number, (megabytes, is_text) in enumerate(LAYERS):
        if is_text:
            count = round(scale * megabytes * 1e6 / packed_file_bytes)
            starts = [dice.randrange(len(text) - TEXT_FILE_BYTES) for _ in range(count)]
            files = [text[start:start + TEXT_FILE_BYTES] for start in starts]
        else:
            files = [dice.randbytes(NOISE_FILE_BYTES) for _ in range(round(scale * megabytes * 1e6 / NOISE_FILE_BYTES))]
        yield make_layer(f"layer{number}", files)


def push(tars, registry, name, tag, level=6):
    """Returns the compressed layers."""
    layers = [packed(tar, level) for tar in tars]
    config = demo.canonical({
        "architecture": demo.architecture(),
        "os": "linux",
        "config": {},
        "rootfs": {"type": "layers", "diff_ids": [demo.sha256(tar) for tar in tars]},
    })
    manifest = demo.canonical({
        "schemaVersion": 2,
        "mediaType": "application/vnd.oci.image.manifest.v1+json",
        "config": demo.Image.descriptor("application/vnd.oci.image.config.v1+json", config),
        "layers": [demo.Image.descriptor("application/vnd.oci.image.layer.v1.tar+gzip", data) for data in layers],
    })
    demo.push(types.SimpleNamespace(manifest=manifest, blobs=lambda: layers + [config]), registry, name, tag)
    return layers


def main():
    if len(sys.argv) != 4:
        raise SystemExit(__doc__)
    for data in push(list(make_tars()), *sys.argv[1:]):
        print(demo.sha256(data).removeprefix("sha256:"))


if __name__ == "__main__":
    main()
