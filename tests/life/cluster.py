# SPDX-License-Identifier: Apache-2.0
"""What the user needs of a cluster: the real client, and a look into the containers."""
import abc
import json
import os
import pathlib
import subprocess
import urllib.parse
from typing import Any

from helpers.cli import BIN
from helpers.lab import UnixHTTP


class Container(abc.ABC):
    """Each path of project.PATHS is a database, which is a list of rows."""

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

    def get(self, path: str) -> Any:
        connection = UnixHTTP(self.socket, 30)
        try:
            connection.request("GET", "/v1.44" + path)
            response = connection.getresponse()
            body = response.read()
        finally:
            connection.close()
        assert response.status == 200, f"GET {path}: {response.status} {body!r}"
        return json.loads(body)

    def containers(self, service: str) -> list[Container]:
        """Those that run, in the order of their slots."""
        tasks = self.get("/tasks?filters=" + urllib.parse.quote(json.dumps(
            {"service": [service], "desired-state": ["running"]})))
        return [self.container(t) for t in sorted(tasks, key=lambda t: t["Slot"]) if t["Status"]["State"] == "running"]

    def shell(self, command: str, folder: pathlib.Path) -> tuple[int, str]:
        """Returns the exit status and all output."""
        r = subprocess.run(["timeout", "100", "sh", "-c", command], cwd=folder, stdin=subprocess.DEVNULL,
                           stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False,
                           env={"PATH": f"{BIN}:{os.environ['PATH']}", "HOME": str(folder.parent),
                                "DOCKER_HOST": "unix://" + self.socket})
        return r.returncode, r.stdout
