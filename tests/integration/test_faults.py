# SPDX-License-Identifier: Apache-2.0
"""What was acknowledged is on the disk, and what was refused did not happen. A small, seeded sample of faults.py."""
import random

import pytest

from faults import CONNECTION_ERRORS, CONTAINER, Trials, clear, faulty_node
from helpers.faulty_node import Fault, thread_states
from helpers.lab import ApiError, wait_for


@pytest.fixture(scope="module")
def node():
    with faulty_node() as node:
        yield node


@pytest.mark.parametrize("name", ["create", "start", "stop", "remove", "pull", "tag", "build", "volume-create"])
def test_answer_and_state_agree_after_faults_and_a_power_cut(node, name):
    trials = Trials(node, name)
    trials.cut_power_after_the_answer()
    for fault in (Fault.IO_ERROR, Fault.ALLOCATION):
        trials.fail(fault, random.Random(name).randint(1, trials.count(fault)))


@pytest.mark.parametrize("name, outcome", [("tag", "refused"), ("stop", "done"), ("rmi", "done")])
def test_full_disk_refuses_a_tag_but_allows_freeing_space(node, name, outcome):
    assert Trials(node, name).fail(Fault.FULL_DISK, 1) == outcome


@pytest.mark.parametrize("path", ['/containers/json?all=1&filters={"ancestor":["busybox:1"]}', "/containers/app/json"])
def test_description_of_a_container_is_complete_or_refused_when_an_allocation_fails(node, path):
    """Prune decides by these labels, and the mounts tell whether an anonymous volume is in use."""
    clear(node)
    node.api("POST", "/containers/create?name=app", CONTAINER)
    node.wait_until_idle()
    node.arm(Fault.ALLOCATION, 0)
    complete = node.api("GET", path)
    for nth in random.Random(path).sample(range(1, node.disarm()[0] + 1), 10):
        node.arm(Fault.ALLOCATION, nth)
        hung = False
        try:
            assert node.api("GET", path, timeout=30) == complete, node.last_fault()
        except ApiError as e:
            if e.status == 503:  # the fault has hit background work, before the request was accepted
                node.swarmd.wait(30)
            else:
                assert e.status == 500, node.last_fault()
        except CONNECTION_ERRORS as e:
            hung = isinstance(e, TimeoutError)
        node.disarm()
        node.wait_until_idle()
        if node.has_ended():
            node.start()
            complete = node.api("GET", path)
        else:
            assert not hung, node.last_fault()


@pytest.mark.slow
def test_node_responds_while_the_check_of_its_state_directory_hangs(node):
    node.arm(Fault.HANGING_ACCESS, 0)
    try:
        wait_for("the check", node.calls)
        assert node.api("GET", "/_ping", timeout=10) == b"OK"
    finally:
        node.disarm()


def test_running_container_survives_when_swarmd_runs_out_of_memory(node):
    clear(node)
    node.api("POST", "/containers/create?name=app", {"Image": "busybox:1", "Cmd": ["sleep", "1000"]})
    node.api("POST", "/containers/app/start")
    before = node.api("GET", "/containers/app/json")["State"]
    node.arm(Fault.JSON_ALLOCATION, 1)
    with pytest.raises((ApiError, *CONNECTION_ERRORS)):  # 503 if background work allocates first
        node.api("GET", "/containers/app/json")
    assert node.swarmd.wait(30) == 1 and node.has_ended()
    assert thread_states(before["Pid"]) & set("RS")
    node.disarm()
    node.start()
    after = node.api("GET", "/containers/app/json")["State"]
    assert (after["Status"], after["Pid"], after["StartedAt"]) == ("running", before["Pid"], before["StartedAt"])
