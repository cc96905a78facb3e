# SPDX-License-Identifier: Apache-2.0
"""The backups of earlier releases, which states/README.md lists, are restored on empty nodes. The nodes' clocks are set
to a year after the backup, when the certificates of the former nodes have expired."""
import contextlib
import shutil
from concurrent.futures import ThreadPoolExecutor

import pytest

from helpers import frozen, snapshots
from helpers.cli import swarm
from helpers.clocks import DAY
from helpers.lab import wait_for

LATER = 400 * DAY


@contextlib.contextmanager
def empty_nodes(name, count):
    """The archive's files are in the folder "former"."""
    with frozen.stopped_lab(count) as lab:
        lab.former = frozen.data_folder(lab) / "former"
        then = frozen.unpack(lab, name, "former")
        if name.startswith("state-"):  # these have the state directory at the top, and their keys in another archive
            shutil.copytree(lab.former / "test-repository", lab.former / "1/test-repository")
            frozen.unpack(lab, f"backup-{frozen.FIFTH}", "former")  # all repositories have the same recovery key
        for node in range(1, count + 1):
            frozen.mount_host_folder(lab, node)
            frozen.start(lab, node, then, LATER)
        yield lab, then


def specs(objects):
    return {kind: [one.get("Spec") or {"Name": one["Name"], "IPAM": one["IPAM"]} for one in objects[kind]
                   if one.get("Scope", "swarm") == "swarm"] for kind in ("services", "networks", "secrets", "configs")}


@pytest.mark.parametrize("name", [f"state-{frozen.FIFTH}", *frozen.CLUSTERS])
def test_old_backup_file_is_restored(name):
    with empty_nodes(name, 1) as (lab, then):
        swarm(lab, "image", "load", "-i", lab.former / "images.tar")
        swarm(lab, "restore", "--advertise-addr", lab.ip(1), "--key-file", lab.former / "backup.key",
              lab.former / "backup")
        own = lab.api("GET", "/info")["Swarm"]["NodeID"]
        for node in wait_for("the manager", lab.nodes):
            if node["ID"] != own:
                swarm(lab, "node", "rm", "--force", node["ID"])
        frozen.wait_migrated(lab)
        now = frozen.seen(lab, frozen.WITH_PROXY)
        assert frozen.missing(specs(then), specs(now)) == []
        assert frozen.missing(*({k: s["swarm"][k] for k in ("ID", "Spec", "JoinTokens")} for s in (then, now))) == []
        if "records" in then:
            assert frozen.missing({**then["records"], "audit": []}, frozen.seen_records(lab)) == []
        frozen.check_secret_and_config(lab)
        if name in frozen.CLUSTERS:
            frozen.check_port_stays_open(lab, 1)
        if name in frozen.FULL_CLUSTERS:
            frozen.check_route_with_utf16_secret(lab)
        if "stacks" in then:
            frozen.check_history(lab, then)


@pytest.mark.parametrize("name", [f"state-{frozen.FOURTH}", f"state-{frozen.FIFTH}", *frozen.FULL_CLUSTERS])
def test_old_repository_is_restored(name):
    count = 2 if name in frozen.CLUSTERS else 1
    with empty_nodes(name, count) as (lab, then), snapshots.RestServer(lab, lab.former / "1/test-repository"):
        restore = ("snapshot", "restore", "--key-file", lab.former / "recovery.key", "--advertise-addr", lab.ip(1))
        if "rejoined" in then:  # it has a diverged copy, so the backup must be named
            restore += ("--at", *then["availability"]["backups"])
        with ThreadPoolExecutor() as pool:
            restoring = pool.submit(swarm, lab, *restore, "--nodes", count)
            if count == 2:
                token = wait_for("the new cluster", lambda: lab.api("GET", "/swarm"), 60)["JoinTokens"]["Worker"]
                swarm(lab, "join", "--token", token, lab.ip(1), node=2)
            print(restoring.result().output)
        frozen.wait_migrated(lab)
        assert frozen.missing(specs(then), specs(frozen.seen(lab, frozen.WITH_PROXY))) == []
        frozen.check_secret_and_config(lab)
        assert frozen.read(lab.wait_running("steady", 2)[0], "/data/file") == "written before"
        if count == 2:
            not_saved = ("bind", "options", "plugged")
            swarm(lab, "service", "scale", "--detach", "idle=1")
            frozen.wait_files(lab, [row for row in then["files"] if not row[0].startswith(not_saved)])
            frozen.check_project_files(lab, True)
            frozen.check_project_claims(lab, lab.former / "project", True)
            frozen.check_port_stays_open(lab, 2)
            frozen.check_route_with_utf16_secret(lab)
        if "stacks" in then:
            frozen.check_default_ports(lab)
            frozen.check_history(lab, then)
            frozen.check_wiki_rollback(lab)
