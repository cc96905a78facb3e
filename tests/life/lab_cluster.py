# SPDX-License-Identifier: Apache-2.0
"""A cluster of real daemons, with busybox containers."""
import contextlib
import pathlib
import subprocess
import time
from collections.abc import Iterator
from typing import Any

from helpers.busybox_images import make_images
from helpers.cli import BIN
from helpers.lab import Lab, UnixHTTP
from helpers.node_folders import lab_with_folders
from life.cluster import COMMAND_SECONDS, Cluster, Container
from life.project import IMAGES


class LabContainer(Container):
    def __init__(self, task: dict[str, Any]) -> None:
        super().__init__(task)
        self.process = pathlib.Path("/proc", str(task["Status"]["ContainerStatus"]["PID"]))

    def file(self, path: str) -> pathlib.Path:
        return self.process / "root" / path.lstrip("/")

    def read(self, path: str) -> str:
        assert self.file("/bin/sh").is_symlink(), "the container has ended"
        return self.file(path).read_text() if self.file(path).exists() else ""

    def mount_points(self) -> list[str]:
        return [line.split()[4] for line in (self.process / "mountinfo").read_text().splitlines()]

    def rows(self, path: str) -> list[str]:
        return self.read(path + "/rows").splitlines()

    def append(self, path: str, row: str) -> None:
        self.file(path).mkdir(exist_ok=True)
        with self.file(path + "/rows").open("a") as file:
            file.write(row + "\n")

    def password(self) -> str:
        return self.read("/run/secrets/password")


class LabCluster(Cluster):
    has_real_nodes = True

    def __init__(self, lab: Lab, folders: pathlib.Path) -> None:
        self.socket, self.folders = lab.sock(1), str(folders)

    def container(self, task: dict[str, Any]) -> Container:
        return LabContainer(task)

    def wait(self, seconds: float) -> None:
        time.sleep(seconds)

    def request(self, path: str) -> tuple[int, str]:
        with contextlib.closing(UnixHTTP(self.socket, 30)) as connection:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read().decode()

    def shell(self, command: str, folder: pathlib.Path) -> tuple[int, str]:
        r = subprocess.run(["timeout", str(COMMAND_SECONDS), "sh", "-c", command], cwd=folder, stdin=subprocess.DEVNULL,
                           stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False,
                           env=self.environment(folder, BIN))
        return r.returncode, r.stdout


@contextlib.contextmanager
def lab_cluster(folder: pathlib.Path) -> Iterator[Cluster]:
    """Two nodes. folder is an empty directory."""
    with lab_with_folders("life", 2, folder) as lab:
        make_images(lab, {}, {name: [f"ENV IMAGE={name}", *(f"VOLUME {path}" for path in paths)]
                              for name, paths in IMAGES.items()})
        yield LabCluster(lab, folder / "own")
