# SPDX-License-Identifier: Apache-2.0
"""The node that receives the data of "swarm deploy --import" or "--data-from" loses its power in the middle.

The old data is whole afterwards, and the command can be repeated. The source of --data-from is replicated, and staging
is on the third VM. SWARM_SCENARIOS selects steps by their names; each needs those before it."""
import hashlib
import json
import os
import shutil
from concurrent.futures import ThreadPoolExecutor

import files
from drbd_cluster import Options, cluster, run_scenarios
from drbd_host import LAB, SWITCH, host, wait_for
from drbd_laptop import Laptop
from machine import Failed, same

FILES, FILE_BYTES = 12, 1 << 20
COMPOSE = """services:
  db:
    image: web:1
    command: httpd -f -p 80
    stop_signal: SIGKILL
    volumes: ["./data:/data"]
    deploy: {placement: {constraints: ["node.hostname$PLACE"]}}
"""
CHECKSUM = "cd /data; ls -A | sort | xargs cat | md5sum"


def received_bytes(c):
    links = {link["ifname"]: link for link in json.loads(host(*SWITCH, "ip", "-json", "-stats", "link"))}
    return {node: links[node.name]["stats64"]["tx"]["bytes"] for node in c.nodes}


class Project:
    def __init__(self, c):
        self.c, self.laptop = c, Laptop(c.machines)
        self.laptop.use(LAB)
        self.data = self.laptop.folder / "shop/data"
        self.data.mkdir(parents=True)
        (self.data.parent / "compose.yaml").write_text(COMPOSE)
        contents = [os.urandom(FILE_BYTES) for _ in range(FILES)]
        for number, content in enumerate(contents):
            (self.data / f"{number:02}").write_bytes(content)
        self.imported = hashlib.md5(b"".join(contents)).hexdigest()
        self.laptop.client("cd shop; git init -q")

    def command(self, stack, options):
        place = ("==" if stack == "staging" else "!=") + self.c.nodes[-1].name
        return f"cd shop; PLACE={place} swarm deploy {options} {stack}"

    def deploy(self, stack, options):
        self.laptop.show(self.command(stack, options))

    def inside(self, stack, script):
        """The task may still be starting after the power cut."""
        return wait_for(f"a task of {stack}",
                        lambda: self.laptop.client(f"swarm service exec -T {stack}_db sh -ec '{script}'"), 180, 2)

    def checksum(self, stack):
        return self.inside(stack, CHECKSUM).split()[0]

    def interrupt(self, stack, options, candidates):
        """Cuts the power of the first of the candidates that has received half of the data, and switches it on again. A
        manager that relays the data gets it earlier than the target. Returns whether the command has succeeded
        nevertheless."""
        def receiver():
            got = {node: count - before[node] for node, count in received_bytes(self.c).items() if node in candidates}
            if not done.done() and max(got.values()) < FILES * FILE_BYTES // 2:
                raise Failed(f"the nodes have received {list(got.values())} bytes")
            return max(got, key=got.get)

        before = received_bytes(self.c)
        with ThreadPoolExecutor(1) as pool:
            done = pool.submit(self.laptop.attempt, self.command(stack, options))
            node = wait_for("the transfer", receiver, 180, 0.1)
            node.sh("sync")  # so that a part of the files is left
            assert not done.done(), f"the command has ended before the power cut:\n{done.result().stdout}"
            node.cut_power()
            wait_for(f"{node.name} is down", lambda: self.c.get(f"/nodes/{node.name}")["Status"]["State"] == "down")
            self.c.boot(node)
            self.c.wait_ready(node)
            wait_for("the end of the interrupted command", done.done, 240)
        result = done.result()
        print(f"$ swarm deploy {options} {stack}, while {node.name} lost its power\n{result.stdout}"
              f"exit status {result.returncode}", flush=True)
        return result.returncode == 0


def interrupted_import(p):
    succeeded = p.interrupt("shop", "--import ./data", p.c.nodes[:-1])
    same(host("sh", "-c", CHECKSUM.replace("/data", str(p.data))).split()[0], p.imported, "the laptop's data")
    if not succeeded:
        p.deploy("shop", "--import ./data")
    same(p.checksum("shop"), p.imported, "the imported data")


def interrupted_copy(p):
    shutil.rmtree(p.data)
    p.deploy("shop", "--replicate")
    p.c.wait_state("shop.data")
    succeeded = p.interrupt("staging", "--data-from shop", p.c.nodes[-1:])
    same(p.checksum("shop"), p.imported, "the source")
    if not succeeded:
        p.deploy("staging", "--data-from shop")
    same(p.checksum("staging"), p.imported, "the copy")


def interrupted_refresh(p):
    """Every file differs, so that all of them must be sent."""
    rewrite = f"for f in /data/*; do head -c {FILE_BYTES} /dev/urandom >$f; done; sync; {CHECKSUM}"
    former = p.inside("staging", rewrite).split()[0]
    succeeded = p.interrupt("staging", "--yes --data-from shop", p.c.nodes[-1:])
    if not succeeded:
        same(p.checksum("staging"), former, "staging's data after the failure")
        p.deploy("staging", "--yes --data-from shop")
    same(p.checksum("staging"), p.imported, "the copy")
    same(p.checksum("shop"), p.imported, "the source")
    p.c.compare_copies("shop.data")


def case(machines):
    steps = interrupted_import, interrupted_copy, interrupted_refresh
    with cluster(machines, Options(file_systems=("ext4",) * 3, role="worker", restored=True, managers=3)) as c:
        image = f"{machines.folder}/web.tar"
        files.image(image, "web:1", f"{machines.default.base}/busybox", "amd64")
        c.swarm("load", "-i", image)
        c.limit_links("8mbit")  # so that half of a transfer takes longer than the sync
        project = Project(c)
        run_scenarios({step.__name__: step for step in steps}, lambda step: step(project))
