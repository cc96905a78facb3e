# SPDX-License-Identifier: Apache-2.0
"""Drives the BuildKit API with the gRPC library for Node.js (buildx.js) instead of buildx. This covers call orders
that no current client uses, and clients that disconnect in any phase of a build."""
import json
import os
import subprocess
import threading

import pytest

from helpers.lab import make_lab, wait_for
from helpers.third_party import node, node_clients

HERE = os.path.dirname(os.path.abspath(__file__))

FILES = {"Dockerfile": "FROM busybox:1\nCOPY a.txt /\nRUN cat /a.txt\n", "a.txt": "hello\n"}


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("orders", 1, join=False)
    yield lab
    lab.down()


@pytest.fixture(scope="module")
def library():
    """The node_modules directory with the gRPC library, installed once per build directory."""
    return node_clients()


class Client:
    """Sends commands to buildx.js and waits for the events that it reports."""
    def __init__(self, lab, library, folder):
        self.heard = []
        folder.mkdir()
        self.process = subprocess.Popen([node(), os.path.join(HERE, "buildx.js"), lab.sock(1), str(folder)], text=True,
                                        env=dict(os.environ, NODE_PATH=library), stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE)
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            self.heard.append(json.loads(line))

    def say(self, what, name, **more):
        self.process.stdin.write(json.dumps({"do": what, "name": name, **more}) + "\n")
        self.process.stdin.flush()

    def find(self, **wanted):
        return [e for e in self.heard if all(k in e and (v is any or e[k] == v) for k, v in wanted.items())]

    def wait(self, timeout=30, **wanted):
        return wait_for(str(wanted), lambda: self.find(**wanted), timeout, every=0.01)[0]

    def ends(self, call, status=0):
        end = self.wait(call=call, status=any)
        assert end["status"] == status, end
        return end["text"]

    def close(self):
        self.process.stdin.close()
        self.process.wait(20)
        self.reader.join()

    # ---- the calls of one build, identified by its ref ----

    def step(self, what, ref, on="c"):
        """Makes one of the calls of a build. The caller chooses their order."""
        name = f"{what} {ref}"
        if what == "session":
            self.say("session", ref, files={"context": FILES, "dockerfile": FILES})
        elif what == "Status":
            self.say("call", name, on=on, method=what, message={"Ref": ref})
        elif what == "Solve":
            self.say("call", name, on=on, method=what, message={
                "Ref": ref, "Session": ref, "Exporters": [{"Type": "moby", "Attrs": {"name": f"orders:{ref}"}}]})
        elif what == "FrontendSolve":
            self.say("call", name, on=on, method=what, build=ref, message={
                "Frontend": "dockerfile.v0", "FrontendOpt": {"filename": "Dockerfile"}})
        elif what == "Return":
            result = self.wait(call=f"FrontendSolve {ref}", message=any)["message"]["result"]
            self.say("call", name, on=on, method=what, build=ref, message={"result": result})
        else:
            self.say("call", name, on=on, method=what, build=ref)

    def image(self, ref):
        self.ends(f"Solve {ref}")
        return self.find(call=f"Solve {ref}", message=any)[0]["message"]["ExporterResponse"]["containerimage.digest"]

    def steps(self, ref):
        self.ends(f"Status {ref}")
        told = [v for e in self.find(call=f"Status {ref}", message=any) for v in e["message"].get("vertexes", [])]
        return [v["name"] for v in told if "completed" in v and "error" not in v]


@pytest.fixture
def client(lab, library, tmp_path):
    client = Client(lab, library, tmp_path / "sockets")
    client.say("connect", "c")
    yield client
    client.close()


@pytest.fixture
def unused(lab):
    """Checks after the test that swarmd has closed the client's connections."""
    folder = f"/proc/{lab.pid('swarmd', 1)}/fd"

    def connections():
        return sum(os.readlink(f"{folder}/{fd}").startswith("socket:") for fd in os.listdir(folder))
    before = connections()
    yield
    wait_for("closed connections", lambda: connections() <= before)


ORDERS = [("Status", "Solve", "Ping", "session", "FrontendSolve", "Return"),  # as buildx does
          ("Status", "Ping", "FrontendSolve", "Return", "Solve", "session"),
          ("FrontendSolve", "Return", "Ping", "session", "Solve", "Status"),
          ("Ping", "Solve", "session", "FrontendSolve", "Return", "late", "Status")]


@pytest.mark.parametrize("order", ORDERS, ids="-".join)
def test_calls_may_come_in_any_order(lab, client, unused, order):
    ref = "o" + str(ORDERS.index(order))
    for what in order:
        if what == "late":
            client.ends(f"Solve {ref}")
        else:
            client.step(what, ref)
    image = client.image(ref)
    assert lab.docker("image", "inspect", "-f", "{{.Id}}", f"orders:{ref}").stdout.strip() == image
    steps = client.steps(ref)
    assert "[internal] load build definition from Dockerfile" in steps and steps[-1] == "exporting to image"
    client.ends(f"Ping {ref}")
    client.say("hang up", ref)
    client.say("hang up", "c")


def test_empty_build_may_return_before_ping(client):
    client.say("call", "Return", on="c", method="Return", build="empty", message={"result": {"ref": {}}})
    client.ends("Return")
    client.say("call", "Ping", on="c", method="Ping", build="empty")
    client.ends("Ping")
    capabilities = client.find(call="Ping", message=any)[0]["message"]["FrontendAPICaps"]
    assert {"ID": "return", "Enabled": True} in capabilities
    client.say("call", "Solve", on="c", method="Solve", message={"Ref": "empty", "Internal": True})
    client.ends("Solve")
    client.say("call", "Status", on="c", method="Status", message={"Ref": "empty"})
    client.ends("Status")
    client.say("call", "odd", on="c", method="Unheard")
    assert "/moby.buildkit.v1.Control/Unheard" in client.ends("odd", 12)


def test_duplicate_request_message_is_ignored(client):
    client.step("session", "twice")
    client.wait(opened="twice")
    client.say("call", "Status twice", on="c", method="Status", message={"Ref": "twice"}, twice=True)
    client.say("call", "Solve twice", on="c", method="Solve", twice=True, message={
        "Ref": "twice", "Session": "twice", "Frontend": "dockerfile.v0", "FrontendAttrs": {"filename": "Dockerfile"}})
    client.ends("Solve twice")
    assert client.steps("twice")


def test_concurrent_builds_on_one_connection(client):
    for what in ORDERS[1]:
        for ref in ("left", "right", "third"):
            client.step(what, ref)
    assert client.image("left") == client.image("right") == client.image("third")
    for ref in ("left", "right", "third"):
        assert client.steps(ref)[-1] == "exporting to image"


def test_sessions_over_the_control_connection(lab, client, unused):
    """Uses Control.Session, with the context in a second session, as bake does for targets that share one."""
    client.say("session", "own", on="c", files={"dockerfile": {
        "Dockerfile": "FROM busybox:1\nCOPY a.txt /\nRUN --mount=type=secret,id=s cat /run/secrets/s >/s\n"}},
        secrets={"s": "hidden"})
    client.say("session", "common", on="c", files={"context": {"a.txt": "x" * 3000000}})
    client.say("call", "Solve own", on="c", method="Solve", message={
        "Ref": "inside", "Session": "own", "Frontend": "dockerfile.v0",
        "FrontendAttrs": {"filename": "Dockerfile", "local-sessionid:context": "common"},
        "Exporters": [{"Type": "moby", "Attrs": {"name": "orders:inside"}}]})
    client.image("own")
    assert lab.docker("run", "--rm", "orders:inside", "sh", "-c", "wc -c </a.txt; cat /s").stdout == "3000000\nhidden"
    client.say("hang up", "own")
    client.wait(closed="own")
    assert not client.find(closed="common") and not client.find(closed="c")
    client.say("hang up", "c")
    client.wait(closed="common")


@pytest.mark.parametrize("phase", ["Ping", "Solve", "session", "FrontendSolve", "files", "step"])
def test_client_may_disconnect_in_any_phase(lab, client, unused, phase):
    seconds = 50000 + os.getpid() % 10000
    text = f"FROM busybox:1\nRUN echo begun; sleep {seconds}\n"
    files = {"dockerfile": {"Dockerfile": text}, "context": {}}

    def is_running():
        return subprocess.run(["pgrep", "-fx", f"sleep {seconds}"], capture_output=True, check=False).returncode == 0
    client.step("Status", phase)
    client.step("Ping", phase)
    client.ends(f"Ping {phase}")
    if phase != "Ping":
        client.step("Solve", phase)
    if phase not in ("Ping", "Solve"):
        client.say("session", phase, files=files, stalls=phase == "files")
        client.wait(opened=phase)
    if phase in ("FrontendSolve", "files", "step"):
        client.step("FrontendSolve", phase)
        client.ends(f"FrontendSolve {phase}")
    if phase in ("files", "step"):
        client.step("Return", phase)
        client.wait(session=phase, served="DiffCopy")
    if phase == "step":
        wait_for("the command", is_running)
    client.process.kill()
    client.process.wait(20)
    wait_for("the command's end", lambda: not is_running())


def test_slow_status_reader_applies_backpressure_to_the_run_step(lab, client):
    size = 24000000
    files = {"dockerfile": {"Dockerfile": f"FROM busybox:1\nRUN yes 0123456789012345678901234567 | head -c {size}\n"}}
    process = f"/proc/{lab.pid('swarmd', 1)}"

    def memory(what):
        with open(f"{process}/status", encoding="ascii") as f:
            return next(int(line.split()[1]) * 1024 for line in f if line.startswith(what))
    client.say("session", "slow", files=files)
    client.wait(opened="slow")
    with open(f"{process}/clear_refs", "w", encoding="ascii") as f:
        f.write("5")  # resets VmHWM
    before = memory("VmRSS")
    client.say("call", "Status slow", on="c", method="Status", message={"Ref": "slow"}, paused=True)
    client.say("call", "Solve slow", on="c", method="Solve", message={
        "Ref": "slow", "Session": "slow", "Frontend": "dockerfile.v0", "FrontendAttrs": {"filename": "Dockerfile"}})
    wait_for("output that nobody reads", lambda: memory("VmRSS") > before + 1000000)
    client.say("resume", "Status slow")
    client.ends("Solve slow")
    client.ends("Status slow")
    logs = [log["msg"] for e in client.find(call="Status slow", message=any) for log in e["message"].get("logs", [])]
    assert sum(m if isinstance(m, int) else len(m) for m in logs) == size
    assert memory("VmHWM") < before + size // 2
