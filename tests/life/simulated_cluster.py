# SPDX-License-Identifier: Apache-2.0
"""A cluster in "sim_system --driven". The real client reaches it through a socket, as it would reach swarmd."""
import collections
import contextlib
import hashlib
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import urllib.parse
from collections.abc import Iterator
from typing import Any

from helpers.cli import BIN
from life.cluster import COMMAND_SECONDS, Cluster, Container
from life.project import IMAGES, covers
from life.promises import Broken
from life.unix_server import Request, serve_until_eof

SIMULATOR = os.path.join(BIN, "../tests/sim_system")


class SimulatedContainer(Container):
    """The simulator says which content is mounted where, and the cluster object has the rows of each content."""

    def __init__(self, cluster: "SimulatedCluster", task: dict[str, Any]) -> None:
        super().__init__(task)
        self.cluster, self.task = cluster, task["ID"]
        self.subpaths = {m["Target"]: m.get("VolumeOptions", {}).get("Subpath", "")
                         for m in task["Spec"]["ContainerSpec"].get("Mounts", ())}

    @property
    def inside(self) -> Any:
        if self.task not in self.cluster.seen:
            self.cluster.seen[self.task] = self.cluster.ask(Task=self.task)
        return self.cluster.seen[self.task]

    def mount_points(self) -> list[str]:
        return list(self.inside["Mounts"])

    def file(self, path: str, creates: bool) -> list[str]:
        target = max((m for m in self.mount_points() if covers(m, path)), key=len)
        if creates and self.inside["Mounts"][target] == 0:  # nothing was written there yet
            self.cluster.ask(Task=self.task, Write=target)
            self.cluster.seen.clear()
        below = self.subpaths.get(target, "") + path.removeprefix(target)
        return self.cluster.files[self.inside["Mounts"][target], below]

    def rows(self, path: str) -> list[str]:
        return list(self.file(path, creates=False))

    def append(self, path: str, row: str) -> None:
        self.file(path, creates=True).append(row)

    def password(self) -> str:
        secrets = self.inside["Secrets"]
        return "".join(value for name, value in secrets.items() if name.endswith("password"))


class SimulatedCluster(Cluster):
    has_real_nodes = False
    folders = "/srv"

    def __init__(self, process: subprocess.Popen[str], listener: socket.socket, client: str) -> None:
        self.process, self.listener, self.socket, self.client = process, listener, listener.getsockname(), client
        # Time passes only in wait() and shell(), so what the user has looked at stays the same until then.
        self.seen: dict[str, Any] = {}  # by task
        self.running: dict[str, list[Container]] = {}  # by service
        self.files: dict[tuple[int, str], list[str]] = collections.defaultdict(list)
        self.asked: set[str] = set()  # by the present command
        self.detaches = False  # likewise
        self.output = ""  # of the simulator, other than its answers

    def ask(self, **command: object) -> Any:
        assert self.process.stdin is not None and self.process.stdout is not None
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.write(json.dumps(command) + "\n")
            self.process.stdin.flush()
        for line in self.process.stdout:
            if line.startswith("{"):
                return json.loads(line)
            self.output += line
        raise Broken("the simulator fails", self.output)

    def container(self, task: dict[str, Any]) -> Container:
        return SimulatedContainer(self, task)

    def containers(self, service: str) -> list[Container]:
        if service not in self.running:
            self.running[service] = super().containers(service)
        return self.running[service]

    def wait(self, seconds: float) -> None:
        self.seen.clear()
        self.running.clear()
        self.ask(Milliseconds=int(seconds * 1000))

    def request(self, path: str) -> tuple[int, str]:
        response = self.ask(Method="GET", Target=path)
        return response["Status"], response["Body"]

    def shell(self, command: str, folder: pathlib.Path) -> tuple[int, str]:
        self.asked.clear()
        self.detaches = command.startswith("swarm deploy --detach ")
        words = command.split() if re.fullmatch(r"[\w ./:=-]+", command) else ["sh", "-c", command]
        with subprocess.Popen(words, cwd=folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, env=self.environment(folder, self.client),
                              process_group=0) as process:
            assert process.stdout is not None
            try:
                output = serve_until_eof(self.listener, self.answer, process.stdout.fileno(), COMMAND_SECONDS)
            except BaseException as error:
                os.killpg(process.pid, signal.SIGKILL)
                if isinstance(error, TimeoutError):
                    raise Broken("a command does not end", f"{command}\n{error}") from error
                raise
        self.wait(0.1)
        return process.returncode, output.decode()

    def answer(self, request: Request) -> tuple[int, str]:
        """Does what swarmd adds to the manager's API."""
        method, target, body = request.method, request.target, request.body
        path = urllib.parse.unquote(re.sub(r"^/v[\d.]+", "", target).partition("?")[0])
        if path == "/watch":  # that stream never ends, so the client has to poll
            return 404, "{}"
        if self.detaches and path.endswith("/watch"):  # the simulator would answer only with the result
            self.wait(0.3)
            return 200, json.dumps({"State": self.get(path.removesuffix("/watch"))["State"]}) + "\n"
        if target in self.asked and method == "GET":
            self.wait(2)
        self.asked.add(target)
        if path == "/_ping":
            return 200, "OK"
        if path == "/info":
            return 200, json.dumps({"DefaultRuntime": "swarm-shim", "Swarm": {"ControlAvailable": True}})
        if path == "/volumes":
            return 200, json.dumps({"Volumes": []})
        if path == "/images/json":
            return 200, "[]"
        if found := re.fullmatch("/distribution/(.*?)(@.*)?/json", path):
            digest = "sha256:" + hashlib.sha256(found[1].encode()).hexdigest()
            return 200, json.dumps({"Descriptor": {"digest": digest}})
        if re.fullmatch("/stacks/.*/deploy", path):
            deploy = json.loads(body)
            for service in deploy["Services"]:
                image = service["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"].partition("@")[0]
                service["ImageVolumes"] = json.dumps(IMAGES[image])
            body = json.dumps(deploy)
        response = self.ask(Method=method, Target=target, Headers=request.headers, Body=body)
        if '"IsRunning"' in response["Body"]:  # the client waits for a migration
            self.wait(10)
        return response["Status"], response["Body"]


@contextlib.contextmanager
def simulated_cluster(folder: pathlib.Path, seed: int, client: str = BIN) -> Iterator[Cluster]:
    """The seed chooses one to three nodes, and all delays. The socket and the simulator's files are in folder.
    client is the directory of the program "swarm"."""
    with (subprocess.Popen([SIMULATOR, "--driven", "--seed", str(seed)], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                           stderr=subprocess.STDOUT, text=True, env={"TMPDIR": str(folder)}) as process,
          socket.create_server(str(folder / "swarm.sock"), family=socket.AF_UNIX) as listener):
        cluster = SimulatedCluster(process, listener, client)
        for image, volumes in IMAGES.items():
            cluster.ask(Image=image, Volumes=volumes)
        yield cluster
