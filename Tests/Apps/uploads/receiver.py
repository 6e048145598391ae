# SPDX-License-Identifier: Apache-2.0
import pathlib
import tinyweb

tinyweb.serve(get=None, post=lambda path, body: pathlib.Path(pathlib.Path(path).name).write_text(body))
