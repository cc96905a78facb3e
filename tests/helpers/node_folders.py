# SPDX-License-Identifier: Apache-2.0
"""A lab whose nodes each have their own directory at one path, as real machines do."""
import contextlib
import pathlib
from collections.abc import Iterator

from helpers.lab import Lab, make_lab


@contextlib.contextmanager
def lab_with_folders(what: str, nodes: int, folder: pathlib.Path) -> Iterator[Lab]:
    """The lab has one manager. What node N has at folder/"own" is in folder/"N"."""
    lab = make_lab(what, nodes, managers=1)
    try:
        (folder / "own").mkdir()
        for node in range(1, nodes + 1):
            (folder / str(node)).mkdir()
            lab.run("exec", node, "--", "mount", "--bind", folder / str(node), folder / "own")
        yield lab
    finally:
        lab.down()
