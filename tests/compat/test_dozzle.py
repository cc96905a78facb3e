# SPDX-License-Identifier: Apache-2.0
"""The API calls of Dozzle and its use of the responses (amir20/dozzle, internal/docker): logs, stats and exec."""
import json
import socket

import pytest

from helpers.lab import make_lab, wait_for
from helpers.monitoring import cpu_percent, frames, memory_used, moment, stream

TALK = "echo first; echo wrong >&2; while :; do i=$((i + 1)); done"


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("dozzle", 1, join=False)
    yield lab
    lab.down()


@pytest.fixture(scope="module")
def talker(lab):
    lab.docker("run", "-d", "--name", "talker", "--label", "dev.dozzle.group=g", "busybox:1", "sh", "-c", TALK)
    found, = lab.api("GET", "/containers/json?all=1")
    assert (found["Names"][0], found["State"], found["Labels"]) == ("/talker", "running", {"dev.dozzle.group": "g"})
    assert len(found["Id"]) == 64 and isinstance(found["Created"], int)
    return found["Id"]


def test_daemon_is_not_detected_as_podman(lab):
    version, info = lab.api("GET", "/version"), lab.api("GET", "/info")
    told = json.dumps([version["Components"], version["Platform"], info["OperatingSystem"]]).lower()
    assert "podman" not in told
    assert info["ID"] and info["Name"] and info["NCPU"] > 0 and info["MemTotal"] > 0 and info["ServerVersion"]


def test_container_timestamps_are_valid(lab, talker):
    c = lab.api("GET", f"/containers/{talker}/json")
    assert 0 < moment(c["Created"]) <= moment(c["State"]["StartedAt"])
    assert moment(c["State"]["FinishedAt"]) < 0 and c["Config"]["Tty"] is False


def test_logs_since_a_timestamp(lab, talker):
    def read(since, *more):
        options = "&".join(("stdout=1", "stderr=1", "timestamps=1", f"since={since:.9f}", *more))
        r = stream(lab, f"/v1.44/containers/{talker}/logs?{options}")
        return r, frames(r)
    r, lines = read(0, "follow=1", "tail=100")
    seen = {}
    for _ in range(2):
        kind, line = next(lines)
        at, _, text = line.partition(" ")
        seen[kind] = (moment(at), text)
    r.close()
    assert {kind: text for kind, (_, text) in seen.items()} == {1: "first\n", 2: "wrong\n"}
    last = max(at for at, _ in seen.values())
    r, lines = read(last - 0.05, f"until={last + 1:.9f}")  # Dozzle goes back 50 ms when it reconnects
    assert len(list(lines)) == 2
    r, lines = read(last + 0.001, f"until={last + 1:.9f}")
    assert not list(lines)


def test_stats_are_streamed(lab, talker):
    r = stream(lab, f"/v1.44/containers/{talker}/stats?stream=1")
    try:
        samples = [json.loads(r.readline()) for _ in range(2)]
    finally:
        r.close()
    assert cpu_percent(samples[1]) > 0 and 0 < memory_used(samples[1]) < samples[1]["memory_stats"]["limit"]


def test_events_of_all_containers(lab, talker):
    r = stream(lab, "/v1.44/events")
    try:
        lab.docker("run", "--rm", "--name", "short", "busybox:1", "true")
        seen = []
        while "destroy" not in seen:
            event = json.loads(r.readline())
            if event["Type"] == "container" and event["Actor"]["Attributes"]["name"] == "short":
                assert len(event["Actor"]["ID"]) == 64
                seen.append(event["Action"])
    finally:
        r.close()
    assert [a for a in seen if a in ("create", "start", "die", "destroy")] == ["create", "start", "die", "destroy"]


def test_exec_shell_with_resize(lab, talker):
    """Dozzle sets the terminal size only after the shell has started."""
    made = lab.api("POST", f"/containers/{talker}/exec", {
        "AttachStdin": True, "AttachStdout": True, "AttachStderr": True, "Tty": True, "Cmd": ["sh"]})["Id"]
    with socket.socket(socket.AF_UNIX) as s:
        s.settimeout(20)
        s.connect(lab.sock(1))
        body = b'{"Detach":false,"Tty":false}'
        head = (f"POST /v1.44/exec/{made}/start HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
                f"Connection: Upgrade\r\nUpgrade: tcp\r\nContent-Length: {len(body)}\r\n\r\n")
        s.sendall(head.encode() + body)
        text = s.recv(4096)
        assert text.startswith(b"HTTP/1.1 101 ")
        lab.api("POST", f"/exec/{made}/resize?h=40&w=100")
        s.sendall(b"stty size; exit\n")
        while b"40 100" not in text:
            more = s.recv(4096)
            assert more, text
            text += more
    wait_for("its end", lambda: lab.api("GET", f"/exec/{made}/json")["Running"] is False)
