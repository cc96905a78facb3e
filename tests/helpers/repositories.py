# SPDX-License-Identifier: Apache-2.0
"""Shared by the tests of retention and of damaged repositories."""
import contextlib
import json
from pathlib import Path

from helpers.cli import swarm
from helpers.lab import UnixHTTP
from helpers.snapshots import quick_repository, schedule

CHECK_PARTS = 28


def new_schedule(lab, directory, *options, url=None):
    """Replaces the schedule by one for a new repository in the directory, which it returns. A server may have that."""
    swarm(lab, "snapshot", "schedule", "--rm", check=False)
    repository = quick_repository(Path(directory) / "repository")
    schedule(lab, url or repository, *options)
    return repository


def packs(repository):
    return list((repository / "data").glob("*/*"))


def stored_bytes(repository):
    return sum(pack.stat().st_size for pack in packs(repository))


def damage_largest_pack(repository):
    """Returns the pack."""
    pack = max(packs(repository), key=lambda f: f.stat().st_size)
    data = pack.read_bytes()
    middle = len(data) // 2
    pack.write_bytes(data[:middle] + bytes(b ^ 1 for b in data[middle:middle + 4]) + data[middle + 4:])
    return pack


def check_part(lab, pack):
    """Runs the daily check that reads the pack."""
    with contextlib.closing(UnixHTTP(lab.sock(1), 100)) as c:
        c.request("POST", "/snapshots/check", json.dumps({"CheckPart": int(pack.name[:2], 16) % CHECK_PARTS}),
                  {"Content-Type": "application/json"})
        last = json.loads(c.getresponse().read().splitlines()[-1])
    assert "aux" in last, last


def restored(lab, volume, *options):
    """The file "table" of the volume's backup."""
    swarm(lab, "volume", "restore", "--name", "restored", *options, volume)
    data = Path(lab.api("GET", "/volumes/restored")["Mountpoint"], "table").read_bytes()
    swarm(lab, "volume", "rm", "restored")
    return data
