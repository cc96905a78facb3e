# SPDX-License-Identifier: Apache-2.0
"""A year of deploys with builds, at five a day, needs no prune. SWARM_DEPLOYS sets their number, at least 500."""
import os
import re

import pytest

from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.manager_heap import measure
from helpers.managers import snapshots_every

DEPLOYS = max(500, int(os.environ.get("SWARM_DEPLOYS", "2000")))
ROUNDS = 4
NODES = (1, 2, 3)
HISTORY = 10
APP_KIB = 256
CACHED_BUILDS = 4
DOCKERFILE = """FROM busybox:1
RUN cat /proc/sys/kernel/random/uuid >/unchanged
COPY app /app
CMD ["sleep", "100000"]
"""
STACK = """services:
  web:
    build: .
    init: true
    volumes: ["./page:/page:ro"]
    secrets: [key]
    deploy: {mode: global, update_config: {parallelism: 0, monitor: 1ms}}
secrets:
  key: {file: key}
"""


@pytest.fixture
def lab(monkeypatch):
    # These deploys would never reach the default limit, which is a tenth of the disk.
    monkeypatch.setenv("SWARMD_BUILD_CACHE", f"{CACHED_BUILDS * APP_KIB}k")
    lab = make_lab("deploys", 3)
    yield lab
    lab.down()


def ids(lab, node, query=""):
    return {image["Id"] for image in lab.api("GET", "/images/json" + query, node=node)}


def disk_kib(lab, node):
    folder = f"/var/lib/swarm-lab/{lab.name}/{node}/image"
    return int(lab.run("exec", node, "--", "du", "-sk", folder, check=False).split()[-2])


def memory_kib(lab, program, node):
    if program == "swarm-manager":  # its caches of freed blocks are bounded, but still filling
        sizes = wait_for("a consistent heap", lambda: measure(lab.manager_pid(node)))
        return (sizes["used"] + sizes["mapped"]) >> 10
    with open(f"/proc/{lab.pid(program, node)}/status") as f:
        return int(re.search(r"RssAnon:\s+(\d+)", f.read())[1])


def in_tasks(lab, service, *command):
    return {swarm(lab, "exec", t["Status"]["ContainerStatus"]["ContainerID"], *command,
                  node=lab.number_of(t["NodeID"])).stdout for t in lab.wait_running(service, len(NODES), 120)}


def test_images_disk_and_memory_level_off(lab, tmp_path):
    def deploy(stack, version):
        (tmp_path / "app").write_bytes(f"{version}\n".encode() + os.urandom(APP_KIB << 10))
        for name in "page", "key":
            (tmp_path / name).write_text(f"{version}\n" + os.urandom(2048).hex())
        swarm(lab, "deploy", stack, cwd=tmp_path)
        image = lab.service(f"{stack}_web")["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"].partition("@")[0]
        return lab.api("GET", f"/images/{image}/json")["Id"]

    def deploy_and_collect(count):
        for _ in range(count):
            builds.append(deploy("book", len(builds) + 1))
        for node in NODES:
            wait_for(f"the removals on node{node}", lambda: not ids(lab, node) & set(builds[:-HISTORY]), 400, 0.5)
            assert ids(lab, node) >= {staging, *builds[-HISTORY:]}

    snapshots_every(lab, 100)  # otherwise the Raft log takes most of the run to reach its limit
    (tmp_path / "Dockerfile").write_text(DOCKERFILE)
    (tmp_path / "compose.yaml").write_text(STACK)
    staging = deploy("staging", 0)
    unchanged = in_tasks(lab, "staging_web", "cat", "/unchanged")
    swarm(lab, "service", "stop", "staging_web")
    # A layer is stored twice, and the third share is for metadata.
    disk_max = disk_kib(lab, 1) + 3 * APP_KIB * (HISTORY + CACHED_BUILDS + 2)

    builds, memory, state = [], [], []
    for _ in range(ROUNDS):
        deploy_and_collect(DEPLOYS // ROUNDS - 1)
        deploy_and_collect(1)  # the next build evicts the cache entries that the removed builds shared
        wait_for("free space", lambda: all(disk_kib(lab, node) <= disk_max for node in NODES), 120, 0.5)
        wait_for("no problems", lambda: swarm(lab, "status", check=False).returncode == 0, 120, 0.5)
        images = [len(ids(lab, node, "?all=1")) for node in NODES]
        memory.append([memory_kib(lab, program, node) for program in ("swarmd", "swarm-manager") for node in NODES])
        state.append((len(lab.api("GET", "/secrets")), len(swarm(lab, "backup", "-", stdin=b"").stdout) >> 10))
        print(f"{len(builds)} deploys: images {images}, disk {[disk_kib(lab, n) for n in NODES]}, memory {memory[-1]}, "
              f"secrets and KiB of state {state[-1]}")
        assert max(images) <= 2 * HISTORY + CACHED_BUILDS + 8  # with a cached step for each build
    assert all(end <= half + 400 for half, end in zip(memory[ROUNDS // 2 - 1], memory[-1])), memory
    assert state[-1][0] <= state[0][0] and state[-1][1] <= 1.2 * state[0][1], state
    assert in_tasks(lab, "book_web", "cat", "/unchanged") == unchanged

    swarm(lab, "service", "rollback", "book_web")
    assert in_tasks(lab, "book_web", "head", "-n1", "/app") == {f"{len(builds) - 1}\n"}
    oldest = len(builds) - HISTORY + 2  # the rollback has taken an entry
    swarm(lab, "service", "rollback", "--to", oldest, "book_web")
    assert in_tasks(lab, "book_web", "head", "-n1", "/app") == {f"{oldest}\n"}
    swarm(lab, "rollback", "book", "--to", oldest)
    for path in "/app", "/page", "/run/secrets/key":
        assert in_tasks(lab, "book_web", "head", "-n1", path) == {f"{oldest}\n"}
    swarm(lab, "service", "start", "staging_web")
    assert in_tasks(lab, "staging_web", "head", "-n1", "/app") == {"0\n"}
