# SPDX-License-Identifier: Apache-2.0
"""Small file systems that only one node of a lab has mounted. They disappear with the node's mount namespace."""
import os
import pathlib
import subprocess
import tempfile

from helpers.lab import wait_for

MOUNT = 'mount -o loop "$1" "$2" && tar -C "$2" -xpf "$1.tar" && rm -rf "$2/lost+found"'


def mount_disk(lab, node, directory, mib, mkfs=("mkfs.ext4", "-qm0")):
    """Moves the contents of the directory to a new file system."""
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:
        image = pathlib.Path(folder, "disk")
        image.touch()
        os.truncate(image, mib << 20)
        subprocess.run([*mkfs, image], check=True, timeout=60)
        lab.run("exec", node, "--", "tar", "-C", directory, "-cf", f"{image}.tar", ".")
        lab.run("exec", node, "--", "sh", "-c", MOUNT, "sh", image, directory)


def volumes_path(lab, node):
    return pathlib.Path(os.environ.get("SWARM_LAB_DATA", "/var/lib/swarm-lab"), lab.name, str(node), "volumes")


def mount_volumes_disk(lab, node, mib, **options):
    """The same for all volumes of the node, whose swarmd is restarted."""
    lab.run("kill", node, "swarmd")
    mount_disk(lab, node, volumes_path(lab, node), mib, **options)
    lab.run("start", node)
    wait_for("the node's session", lambda: lab.api("GET", f"/nodes/node{node}/captures/plan"), 60)


def volumes_of(lab, node):
    """The directory of the volumes as the node sees it, until its swarmd exits."""
    return pathlib.Path(f"/proc/{lab.pid('swarmd', node)}/root{volumes_path(lab, node)}")
