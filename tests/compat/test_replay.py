# SPDX-License-Identifier: Apache-2.0
"""Replays requests that the Docker CLI sent to dockerd. Each response must have the same status, structure and text."""
import re
import time

import pytest

from helpers.busybox_images import make_images
from helpers.lab import make_lab
from helpers.registries import Registry
from replay import IMAGES, Call, arrange, cases, differences, is_known, joined, plain, play_up_to

BUT, CASES = cases("replay.jsonl")


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    lab = make_lab("replay", 2, join=False, images=())
    registry = None
    try:
        lab.last = lab.version = ""
        lab.began = int(time.time())
        make_images(lab, {"www/index.html": "a page\n"}, IMAGES)
        registry = Registry(lab, str(tmp_path_factory.mktemp("registry")))
        yield lab
    finally:
        if registry:
            registry.end()
        lab.down()


def play(lab, steps):
    """Returns the differences from the recorded answers."""
    later, found, end = [], [], time.monotonic() + 40

    def judge(step, call):
        have = call.read(step.get("says"))
        if have and isinstance(have, list) and isinstance(have[0], dict) and have[0].get("ID"):
            lab.last = have[0]["ID"]
        if isinstance(have, dict) and (have.get("Id") or have.get("ID")):
            lab.last = have.get("Id") or have["ID"]
            lab.version = have.get("Version", {}).get("Index")
        have = joined(plain(have))
        wrong = differences(joined(step["answer"]), have) if "answer" in step else []
        found.extend(f"{step['ask']}: {d}" for d in wrong if not is_known(d, {**BUT, **step.get("but", {})}))

    for step in steps:
        if arrange(lab, step):
            continue
        call = Call(lab, step)
        while call.status != step["status"] and "soon" in step and time.monotonic() < end:
            time.sleep(0.2)
            call = Call(lab, step)
        if call.status != step["status"]:
            if ".status" not in step.get("but", {}):
                found.append(f"{step['ask']}: status {call.status}, not {step['status']}: {call.read()}")
            continue
        if re.search(r"/containers/.*/(attach|wait)", step["ask"]) or "lines" in step or "terminal" in step:
            later.append((step, call))
            continue
        judge(step, call)
    for step, call in later:
        judge(step, call)
    return found


@pytest.mark.parametrize("case", CASES)
def test_responses_match_dockerd(lab, case):
    found = play_up_to(lab, CASES, case, play)
    assert not found, "\n".join(found)
