# SPDX-License-Identifier: Apache-2.0
"""Replays recordings of docker node, service and stack, docker-compose, docker-py and raw requests on two nodes.

The steps are described in replay.py. In addition, "{services/web}" stands for the ID of that service,
"{tasks/web}" for the ID of one of its tasks, "{distribution/IMAGE}" for a digest, and "{current}" for the version
of the object being updated. "prefix" replaces /v1.41, "type" is the body's content type, and "headers" lists
required response headers. GET requests are retried until the swarm has converged."""
import json
import re
import time

import pytest

from helpers.busybox_images import make_images
from helpers.lab import make_lab, wait_for
from helpers.registries import Registry
from replay import IMAGES, Call, arrange, cases, differences, is_known, joined, plain, play_up_to

BUT, CASES = cases("replay-swarm.jsonl")
BUT.update(cases("replay.jsonl")[0])
# httpd and sleep ignore SIGTERM as PID 1.
MORE = ("STOPSIGNAL SIGKILL", "ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin")
PATIENCE = 90


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    lab = make_lab("replayswarm", 2, images=())
    try:
        lab.last = lab.version = ""
        lab.began = int(time.time())
        images = {name: (*changes, *MORE) for name, changes in IMAGES.items()}
        images["web:2"] = (*images["web:1"], "ENV VERSION=2")
        make_images(lab, {"www/index.html": "a page\n"}, images)
        Registry(lab, str(tmp_path_factory.mktemp("registry")))  # stops with the lab
        for name in images:
            lab.docker("tag", name, "127.0.0.1:5000/" + name)
            lab.docker("push", "127.0.0.1:5000/" + name)
        yield lab
    finally:
        lab.down()


def id_of(lab, kind, name):
    if kind == "tasks":
        return wait_for("a task", lambda: lab.tasks(name))[0]["ID"]
    if kind == "containers":  # the name of a task's container ends with the task ID
        return wait_for(name, lambda: lab.api("GET", '/containers/json?all=1&filters={"name":["%s"]}' % name))[0]["Id"]
    if kind == "distribution":
        return lab.api("GET", f"/distribution/{name}/json")["Descriptor"]["digest"]
    found = lab.api("GET", f"/{kind}/{name}")
    return found.get("ID") or found["Id"]


def filled(lab, step):
    step = json.loads(re.sub(r"\{([a-z]+)/([\w.:/^$-]+)\}", lambda m: id_of(lab, *m.groups()), json.dumps(step)))
    if "{current}" in step["ask"]:
        version = lab.api("GET", re.search(" (.*)/update", step["ask"])[1])["Version"]["Index"]
        step["ask"] = step["ask"].replace("{current}", str(version))
    return step


def unexplained(want, have, but):
    """Compares each object in dockerd's list with its closest match in ours."""
    if isinstance(want, list) and isinstance(have, list) and have:
        return [d for w in want for d in min((unexplained(w, h, but) for h in have), key=len)] if want else [str(have)]
    return [d for d in differences(want, have) if not is_known(d, but)]


def ask(lab, step):
    """Returns the differences from the recorded response."""
    but = {**BUT, **step.get("but", {})}
    call = Call(lab, filled(lab, step))
    have = call.read()
    if call.status != step["status"]:
        return [f"status {call.status}, not {step['status']}: {have}"]
    if call.status == 201 and have:
        lab.last = have.get("Id")
    wrong = [f"no header {name}" for name in step.get("headers", ()) if name not in call.response.headers]
    return wrong + (unexplained(joined(step["answer"]), joined(plain(have)), but) if "answer" in step else [])


def play(lab, steps):
    """Returns the differences from the recorded answers."""
    found, end = [], time.monotonic() + PATIENCE
    for step in steps:
        if arrange(lab, step):
            continue
        again = step["ask"].startswith("GET") or "soon" in step
        while (wrong := ask(lab, step)) and (again or "out of sequence" in wrong[0]) and time.monotonic() < end:
            time.sleep(0.1)
        found += [f"{step['ask']}: {d}" for d in wrong]
    return found


@pytest.mark.parametrize("case", CASES)
def test_responses_match_dockerd(lab, case):
    found = play_up_to(lab, CASES, case, play)
    assert not found, "\n".join(found)
