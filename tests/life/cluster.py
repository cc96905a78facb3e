# SPDX-License-Identifier: Apache-2.0
"""What the user needs of a cluster: the real client, and a look into the containers."""
import abc
import json
import os
import pathlib
import shutil
import urllib.parse
from typing import Any

COMMAND_SECONDS = 100
GIT = shutil.which("git") or "/usr/bin/git"
TOOLS = f"{os.path.dirname(GIT)}:{os.defpath}"  # a long PATH would slow down each start of Git


class Container(abc.ABC):
    """Each path of project.PATHS is a database, which is a list of rows."""

    def __init__(self, task: dict[str, Any]) -> None:
        # What "swarm service inspect" shows, by target.
        self.sources = {m["Target"]: m.get("Source", "") for m in task["Spec"]["ContainerSpec"].get("Mounts", ())}

    @abc.abstractmethod
    def mount_points(self) -> list[str]:
        ...

    @abc.abstractmethod
    def rows(self, path: str) -> list[str]:
        ...

    @abc.abstractmethod
    def append(self, path: str, row: str) -> None:
        ...

    @abc.abstractmethod
    def password(self) -> str:
        """The content of the secret, or an empty string if it has none."""


class Cluster(abc.ABC):
    socket: str
    folders: str  # a directory that each node has for itself
    has_real_nodes: bool  # they can build images, and export and remove volumes

    @abc.abstractmethod
    def container(self, task: dict[str, Any]) -> Container:
        ...

    @abc.abstractmethod
    def wait(self, seconds: float) -> None:
        ...

    @abc.abstractmethod
    def request(self, path: str) -> tuple[int, str]:
        """The status and the body of a GET request."""

    @abc.abstractmethod
    def shell(self, command: str, folder: pathlib.Path) -> tuple[int, str]:
        """Returns the exit status and all output."""

    def environment(self, folder: pathlib.Path, client: str) -> dict[str, str]:
        """For shell(). client is the directory of the program."""
        return {"PATH": f"{client}:{TOOLS}", "HOME": str(folder.parent), "DOCKER_HOST": "unix://" + self.socket}

    def get(self, path: str) -> Any:
        status, body = self.request("/v1.44" + path)
        assert status == 200, f"GET {path}: {status} {body}"
        return json.loads(body)

    def mounts(self, stack: str) -> set[tuple[str, str, str]]:
        """The service, the target and the source of each mount that "service inspect" shows."""
        label = urllib.parse.quote(json.dumps({"label": [f"com.docker.stack.namespace={stack}"]}))
        specs = [service["Spec"] for service in self.get("/services?filters=" + label)]
        return {(spec["Name"], m["Target"], m.get("Source", ""))
                for spec in specs for m in spec["TaskTemplate"]["ContainerSpec"].get("Mounts", ())}

    def containers(self, service: str) -> list[Container]:
        """Those that run, in the order of their slots."""
        tasks = self.get("/tasks?filters=" + urllib.parse.quote(json.dumps(
            {"service": [service], "desired-state": ["running"]})))
        return [self.container(t) for t in sorted(tasks, key=lambda t: t["Slot"]) if t["Status"]["State"] == "running"]
