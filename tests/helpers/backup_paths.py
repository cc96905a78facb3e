# SPDX-License-Identifier: Apache-2.0
"""A lab for both paths of a backup: a manager, a worker that may run restic, and one that may not."""
import contextlib
import os
import shutil
import stat

import pytest

from helpers import snapshots, volume_archives
from helpers.cli import swarm
from helpers.lab import make_lab

MANAGER, DIRECT, STREAMED = 1, 2, 3


@contextlib.contextmanager
def paths_lab(name, work):
    """lab.restic is a symbolic link to the restic that the nodes run."""
    (work / "bin").mkdir()
    (work / "bin/restic").symlink_to(shutil.which("restic"))
    with pytest.MonkeyPatch.context() as m:
        m.setenv("PATH", f"{work}/bin:{os.environ['PATH']}")
        lab = make_lab(name, 3, managers=1)
    try:
        lab.work, lab.restic = work, work / "bin/restic"
        lab.repository = snapshots.quick_repository(work / "repository")
        swarm(lab, "node", "update", "--label-add", "swarm.backup.direct=true", f"node{DIRECT}")
        with snapshots.RestServer(lab, lab.repository) as lab.server:
            (work / "recovery.key").write_text(snapshots.schedule(lab, lab.server.url))
            yield lab
    finally:
        lab.down()


def odd_volume(lab, node, name):
    """Returns the description of its files."""
    top = snapshots.make_volume(lab, node, name)
    os.mknod(top / "disk", stat.S_IFBLK | 0o600, os.makedev(259, 300000))
    volume_archives.fill(top)
    os.link(top / "dangling", top / "shared/dangling", follow_symlinks=False)
    os.lchown(top / "dangling", 8, 9)
    os.setxattr(top / "link", b"user.\xff not UTF-8", b"1")
    os.setxattr(top / "link", "security.NTACL", b"2")
    os.chmod(top / "link", 0o4511)
    (top / "closed").mkdir()
    (top / "closed/file").write_bytes(bytes(20000))
    os.chmod(top / "closed", 0)
    return volume_archives.snapshot(top)


def entries(lab):
    return {v["Name"]: v for v in snapshots.manifest(lab)["Volumes"]}


def restored(lab, source, node, name, *options):
    """Restores the volume under a new name, and returns its directory."""
    swarm(lab, "volume", "restore", "--node", f"node{node}", "--name", name, *options, source)
    return volume_archives.directory(lab, name, node)


def state_dir(lab, node):
    return lab.api("GET", "/info", node=node)["DockerRootDir"]
