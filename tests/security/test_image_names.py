# SPDX-License-Identifier: Apache-2.0
"""What a name means on one worker, it does not mean for the others."""
import os
import sys

import pytest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../integration"))
from conftest import ApiError, make_lab, wait_for  # noqa: E402
from odd_registry import Odd  # noqa: E402


@pytest.fixture(scope="module")
def lab():
    with pytest.MonkeyPatch.context() as m:
        m.setenv("SWARMD_INSECURE_REGISTRY", "192.168.150.0/24")
        lab = make_lab("image-names", 3, managers=1, images=())
    try:
        lab.images("busybox", node=3)
        yield lab
    finally:
        lab.down()


def on(node):
    return {"Placement": {"Constraints": [f"node.hostname==node{node}"]}}


def wait_refused(lab, name):
    """Until the leader has heard that a worker has it."""
    def check():
        with pytest.raises(ApiError) as e:
            lab.api("GET", f"/distribution/{name}/json")
        return "has that name, which counts only there" in e.value.message
    wait_for("the refusal", check, 60)


def test_a_name_of_a_worker_counts_there_and_its_digest_everywhere(lab):
    wait_refused(lab, "busybox:1")
    lab.create("there", **on(3))
    lab.create("elsewhere", **on(2))
    lab.wait_running("there", 1)
    wait_for("the reason", lambda: "No such image: busybox:1 (the worker node3" in str(lab.tasks("elsewhere")), 60)
    digest = lab.api("GET", "/distribution/busybox:1/json", node=3)["Descriptor"]["digest"]
    lab.docker("service", "update", "-d", "--image", "busybox:1@" + digest, "elsewhere")
    lab.wait_running("elsewhere", 1)


def test_a_worker_does_not_stand_in_for_a_registry(lab):
    odd = Odd(lab, 5002, address=lab.ip(1))
    try:
        blob = odd.image("1", {"busybox": "/bin/busybox", "genuine": b"yes"})
        name = f"{lab.ip(1)}:5002/app:1"
        lab.docker("tag", "busybox:1", name, node=3)
        lab.docker("tag", "busybox:1", "later:1", node=3)
        wait_refused(lab, "later:1")
        lab.docker("run", "--rm", name, "/busybox", "cat", "/genuine", node=2)
        lab.docker("tag", name, "last:1", node=2)
        wait_refused(lab, "last:1")
        lab.create("app", name, ("/busybox", "sleep", "1000"), **on(1))
        assert os.path.exists(f"/proc/{lab.container_pid(lab.wait_running('app', 1)[0], 1)}/root/genuine")
        assert len([path for path, _ in odd.seen if blob in path]) == 1, "the second has the layer from the first"
    finally:
        odd.end()
