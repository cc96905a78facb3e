# SPDX-License-Identifier: Apache-2.0
"""Runs the examples of README.md and of the manual in labs of three nodes.

The README.md of this folder describes the prompts, the placeholders and the "lab:" comments."""
import contextlib
import pathlib

import pytest

from helpers.lab import make_lab
from helpers.manual import GUIDES, OWN_TEST, SAME_LAB, match, parse
from helpers.manual_reader import Reader
from helpers.own_names import TOP

PAGES = [pathlib.Path(TOP, "README.md"), *sorted(GUIDES.rglob("*.md"))]
OWN_LAB = [page for page in PAGES if page.name not in OWN_TEST
           and all(page != GUIDES / name for names in SAME_LAB.values() for name in names)]
# Guides that have no example, or whose examples need more than a lab.
WITHOUT_LAB = ("changelog.md", "ci.md", "lxc.md", "performance.md", "replicated-volumes.md", "traefik.md",
               "upgrading.md")


def is_slow(page):
    """Whether the default run leaves out the examples of the page."""
    return page.parent.name == "reference" or page.name == "projects.md"


def test_every_block_is_run_or_skipped_with_a_reason():
    for page in PAGES:
        print(page)
        parse(page.read_text())


@pytest.mark.parametrize("page", [pytest.param(page, marks=pytest.mark.slow) if is_slow(page) else page
                                  for page in OWN_LAB], ids=lambda page: str(page.relative_to(TOP)))
def test_examples_work_as_shown(page, tmp_path, monkeypatch):
    if page.name == "visualizer.md":  # it shows how to open the port
        monkeypatch.setenv("LAB_OPEN_VISUALIZER", "0")
    steps = parse(page.read_text())
    join = all(step.action != "no-join" for step in steps)
    steps = [step for step in steps if step.action != "no-join"]
    if not steps:
        assert page.parent != GUIDES or page.name in WITHOUT_LAB, \
            "a topic page needs an example"
        return
    with contextlib.ExitStack() as cleanup:
        lab = make_lab("manual", 3, join=join, images=("web", "redis"))
        cleanup.callback(lab.down)
        reader = Reader(lab, tmp_path, cleanup)
        for step in steps:
            getattr(reader, step.action)(step)
        for name in SAME_LAB.get(page.name, ()) if page.parent == GUIDES else ():
            print(f"continuing with {name}")
            for step in parse(page.with_name(name).read_text()):
                getattr(reader, step.action)(step)


@pytest.mark.parametrize("text", [
    "```sh\nswarm ps\n```",
    "Run:\n\n    swarm ps",
    "<!-- lab: skip -->\n```console\n# true\n```",
    "<!-- lab: skip: it needs apt -->\nText\n```console\n# true\n```",
    "```console\n$ swarm ps\n```",
])
def test_a_block_cannot_be_left_out_without_a_reason(text):
    with pytest.raises(AssertionError, match="line"):
        parse(text)


def test_output_must_match_apart_from_spacing_and_wildcards():
    shown = ["...", "ID  NAME", "<id>   web.1 ... ago"]
    assert match(shown, "note\nID NAME\nabc web.1 2 seconds ago\n", {}) == {"id": "abc"}
    assert match(shown, "ID NAME\nabc web.1 2 seconds ago\n", {"id": "def"}) is None
    assert match(shown, "ID NAME\nabc web.2 2 seconds ago\n", {}) is None
    assert match(shown, "ID NAME\nabc web.1 2 seconds ago\nmore\n", {}) is None
