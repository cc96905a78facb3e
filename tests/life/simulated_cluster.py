# SPDX-License-Identifier: Apache-2.0
"""A cluster in "sim_system --driven". The real client reaches it through a socket, as it would reach swarmd."""
import collections
import contextlib
import hashlib
import http.server
import json
import os
import pathlib
import re
import socketserver
import subprocess
import threading
import urllib.parse
from collections.abc import Iterator
from typing import Any

from helpers.cli import BIN
from life.cluster import Cluster, Container
from life.project import IMAGES, covers
from life.promises import Broken

SIMULATOR = os.path.join(BIN, "../tests/sim_system")


class SimulatedContainer(Container):
    """The simulator says which content is mounted where, and the cluster object has the rows of each content."""

    def __init__(self, cluster: "SimulatedCluster", task: str) -> None:
        self.cluster, self.task = cluster, task

    def mount_points(self) -> list[str]:
        return list(self.cluster.ask(Task=self.task)["Mounts"])

    def file(self, path: str, creates: bool) -> list[str]:
        target = max((m for m in self.mount_points() if covers(m, path)), key=len)
        content = self.cluster.ask(Task=self.task, **{"Write": target} if creates else {})["Mounts"][target]
        return self.cluster.files[content, path.removeprefix(target)]

    def rows(self, path: str) -> list[str]:
        return list(self.file(path, creates=False))

    def append(self, path: str, row: str) -> None:
        self.file(path, creates=True).append(row)

    def password(self) -> str:
        secrets = self.cluster.ask(Task=self.task)["Secrets"]
        return "".join(value for name, value in secrets.items() if name.endswith("password"))


class SimulatedCluster(Cluster):
    has_real_nodes = False
    folders = "/srv"

    def __init__(self, process: subprocess.Popen[str], socket: pathlib.Path) -> None:
        self.process, self.socket, self.lock = process, str(socket), threading.Lock()
        self.files: dict[tuple[int, str], list[str]] = collections.defaultdict(list)
        self.asked: set[str] = set()  # by the present command
        self.output = ""  # of the simulator, other than its answers

    def ask(self, **command: object) -> Any:
        assert self.process.stdin is not None and self.process.stdout is not None
        with self.lock:
            with contextlib.suppress(BrokenPipeError):
                print(json.dumps(command), file=self.process.stdin, flush=True)
            for line in self.process.stdout:
                if line.startswith("{"):
                    return json.loads(line)
                self.output += line
        raise Broken("the simulator fails", self.output)

    def container(self, task: dict[str, Any]) -> Container:
        return SimulatedContainer(self, task["ID"])

    def wait(self, seconds: float) -> None:
        self.ask(Milliseconds=int(seconds * 1000))

    def shell(self, command: str, folder: pathlib.Path) -> tuple[int, str]:
        self.asked.clear()
        result = super().shell(command, folder)
        self.wait(0.1)
        return result

    def answer(self, method: str, target: str, headers: dict[str, str], body: str) -> tuple[int, str]:
        """Does what swarmd adds to the manager's API."""
        path = urllib.parse.unquote(re.sub(r"^/v[\d.]+", "", target).partition("?")[0])
        if path == "/watch":  # that stream never ends, so the client has to poll
            return 404, "{}"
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
            request = json.loads(body)
            for service in request["Services"]:
                image = service["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"].partition("@")[0]
                service["ImageVolumes"] = json.dumps(IMAGES[image])
            body = json.dumps(request)
        response = self.ask(Method=method, Target=target, Headers=headers, Body=body)
        return response["Status"], response["Body"]


def handler_for(cluster: SimulatedCluster) -> type[http.server.BaseHTTPRequestHandler]:
    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def read_body(self) -> str:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            while "Transfer-Encoding" in self.headers and (n := int(self.rfile.readline(), 16)):
                body += self.rfile.read(n + 2)[:n]
            if "Transfer-Encoding" in self.headers:
                self.rfile.readline()
            return body.decode(errors="replace")

        def serve(self) -> None:
            body = self.read_body()
            try:
                status, text = cluster.answer(self.command, self.path, dict(self.headers), body)
            except Broken as broken:
                status, text = 500, json.dumps({"message": str(broken)})
            data = text.encode()
            head = (f"HTTP/1.1 {status} -\r\nApi-Version: 1.51\r\nContent-Type: application/json\r\n"
                    f"Content-Length: {len(data)}\r\n\r\n")
            with contextlib.suppress(ConnectionError):
                self.wfile.write(head.encode() + data * (self.command != "HEAD"))

        def handle(self) -> None:
            with contextlib.suppress(ConnectionError):  # the client need not read what it has asked for in advance
                super().handle()

        do_GET = do_HEAD = do_POST = do_DELETE = serve

    return Handler


@contextlib.contextmanager
def simulated_cluster(folder: pathlib.Path, seed: int) -> Iterator[Cluster]:
    """The seed chooses one to three nodes, and all delays. The socket and the simulator's files are in folder."""
    with subprocess.Popen([SIMULATOR, "--driven", "--seed", str(seed)], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, env={"TMPDIR": str(folder)}) as process:
        cluster = SimulatedCluster(process, folder / "swarm.sock")
        for image, volumes in IMAGES.items():
            cluster.ask(Image=image, Volumes=volumes)
        with socketserver.ThreadingUnixStreamServer(cluster.socket, handler_for(cluster)) as server:
            threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
            try:
                yield cluster
            finally:
                server.shutdown()
