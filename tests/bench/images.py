# SPDX-License-Identifier: Apache-2.0
"""Benchmarks pull and push with Debian's docker-registry on loopback, save and load, and distributing an image
from a registry to all nodes of a swarm. Rounds alternate between the engines."""
import contextlib
import glob
import gzip
import json
import os
import random
import shutil
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from engines import Docker, Swarm, emit, engines
from helpers.lab import wait_for
from helpers.registries import Registry, digest, layer

ROUNDS = int(os.environ.get("IMAGES_ROUNDS", 3))
LAYERS = 8
LAYER_MB = float(os.environ.get("IMAGES_MB", 500)) / LAYERS
NODES = 20
SPREAD_MB = 64
NAME = "localhost:5000/big:1"
ARCH = {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine]


def files(mb, seed):
    """Generates files like a distribution's: many small ones and some large ones, half of the data incompressible."""
    some = random.Random(seed)
    words = b" ".join(str(some.randrange(10**6)).encode() for _ in range(20000))
    out, left = {}, int(mb * 1e6)
    while left > 0:
        n = min(left, some.choice((800, 3000, 9000, 40000, 200000, 2000000)))
        out[f"d{len(out) % 50}/f{len(out)}"] = (some.randbytes(n // 2) + words * (n // 2 // len(words) + 1))[:n]
        left -= n
    return out


def pack(tar):
    return gzip.compress(tar, 6)


def fill(lab, folder, node, address, layers):
    registry = Registry(lab, folder, node=node, address=address)
    try:
        registry.image("big", "1", *layers, architecture=ARCH, packed=pack)
    finally:
        registry.end()


@contextlib.contextmanager
def registry_beside(lab, folder):
    """Runs a registry on loopback in the engine's network namespace."""
    pid = lab.holder if isinstance(lab, Swarm) else lab.daemon.pid
    p = subprocess.Popen(["nsenter", "-t", str(pid), "-n", "docker-registry", "serve",
                          os.path.join(folder, "registry-5000.yml")], stdin=subprocess.DEVNULL,
                         stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        wait_for("the registry", lambda: subprocess.run(
            ["nsenter", "-t", str(pid), "-n", "curl", "-s", "http://127.0.0.1:5000/"]).returncode == 0)
        yield
    finally:
        p.kill()
        p.wait()


def forget(lab, name=NAME):
    lab.docker("image", "rm", "-f", name, check=False, timeout=300)
    lab.docker("image", "prune", "-f", timeout=300)
    os.sync()


def timed(lab, *args):
    t = time.monotonic()
    lab.docker(*args, timeout=600)
    return time.monotonic() - t


def peak_mib(lab, *args):
    """Peak memory of all daemons together while a docker command runs."""
    peak, done = [0], threading.Event()

    def look():
        while not done.wait(0.1):
            with contextlib.suppress(KeyError, ValueError):
                peak[0] = max(peak[0], lab.pss())

    t = threading.Thread(target=look)
    t.start()
    try:
        lab.docker(*args, timeout=600)
    finally:
        done.set()
        t.join()
    return peak[0] / 1024


def rounds(sides, before, *args, after=lambda _: None):
    """Returns the median time in seconds for each engine."""
    times = [[] for _ in sides]
    for i in range(ROUNDS):
        for at in sorted(range(len(sides)), reverse=i % 2 == 1):
            before(sides[at])
            times[at].append(timed(sides[at], *args))
            after(sides[at])
    return [statistics.median(t) for t in times]


def report(metric, unit, values):
    emit("images", metric, values[0], unit, Docker.NAME if len(values) > 1 else None, *values[1:])


def bench_images():
    """500 MB in 8 layers."""
    with tempfile.TemporaryDirectory(prefix="swarm-bench-") as folder, engines(swarm=False) as both, \
            contextlib.ExitStack() as stack:
        sides = [lab for lab in both if lab is not None]
        with ThreadPoolExecutor(1) as one:  # the thread's memory is released when it exits
            one.submit(fill, sides[0], folder, 1, "127.0.0.1", [files(LAYER_MB, i) for i in range(LAYERS)]).result()
        for lab in sides:
            stack.enter_context(registry_beside(lab, folder))
        archive = os.path.join(folder, "big.tar")
        report("pull_500_mb", "s", rounds(sides, forget, "pull", "-q", NAME))
        report("save_500_mb", "s", rounds(sides, lambda _: None, "save", "-o", archive, NAME))
        report("load_500_mb", "s", rounds(sides, forget, "load", "-q", "-i", archive))
        for metric, args in (("pull_peak", ("pull", "-q", NAME)), ("save_peak", ("save", "-o", archive, NAME)),
                             ("load_peak", ("load", "-q", "-i", archive))):
            values = []
            for lab in sides:
                if metric != "save_peak":
                    forget(lab)
                values.append(peak_mib(lab, *args))
            report(metric, "MiB", values)
        measure_push(sides, folder)


def write_archive(path: str) -> None:
    """Writes the image as "docker save" does. Its layers are not compressed, like those of a local build."""
    tars = [layer(files(LAYER_MB, i)) for i in range(LAYERS)]
    layers = {f"{i}/layer.tar": tar for i, tar in enumerate(tars)}
    config = {"architecture": ARCH, "os": "linux", "config": {},
              "rootfs": {"type": "layers", "diff_ids": [digest(tar) for tar in tars]}}
    manifest = [{"Config": "config.json", "RepoTags": [NAME], "Layers": list(layers)}]
    with open(path, "wb") as f:
        f.write(layer({**layers, "config.json": json.dumps(config).encode(),
                       "manifest.json": json.dumps(manifest).encode()}))


def measure_push(sides: list[Swarm | Docker], folder: str) -> None:
    """In each round the image is loaded again and the registry is empty, so every layer is compressed and sent."""
    archive = os.path.join(folder, "big.tar")
    uploaded: dict[str, float] = {}

    def prepare(lab: Swarm | Docker) -> None:
        forget(lab)
        shutil.rmtree(os.path.join(folder, "5000/docker"), ignore_errors=True)
        lab.docker("load", "-q", "-i", archive, timeout=600)
        os.sync()

    def measure_upload(lab: Swarm | Docker) -> None:
        blobs = glob.glob(os.path.join(folder, "5000/docker/registry/v2/blobs/*/*/*/data"))
        uploaded[lab.NAME] = sum(map(os.path.getsize, blobs)) / 1e6

    write_archive(archive)
    report("push_500_mb", "s", rounds(sides, prepare, "push", "-q", NAME, after=measure_upload))
    # The ratio of the times means little if one engine compresses much less.
    report("push_uploaded", "MB", [uploaded[lab.NAME] for lab in sides])


def bench_push() -> None:
    """Only the push of bench_images()."""
    with tempfile.TemporaryDirectory(prefix="swarm-bench-") as folder, engines(swarm=False) as both, \
            contextlib.ExitStack() as stack:
        sides = [lab for lab in both if lab is not None]
        Registry(sides[0], folder).end()  # writes the registry's configuration
        for lab in sides:
            stack.enter_context(registry_beside(lab, folder))
        measure_push(sides, folder)


def sent(lab):
    """Bytes sent by the registry's host."""
    counts = lab.client("grep", "eth0:", "/proc/net/dev").stdout.split()
    return int(counts[9])


def bench_spread():
    """All nodes need the same image at once, and only a registry has it."""
    lab = Swarm("bench")
    with tempfile.TemporaryDirectory(prefix="swarm-bench-") as folder, contextlib.ExitStack() as stack:
        stack.callback(lab.down)
        os.environ["SWARMD_INSECURE_REGISTRY"] = "192.168.150.0/24"
        lab.env = dict(os.environ, LAB=lab.name)
        lab.up(NODES, 1)
        some = files(SPREAD_MB, 1)
        some["busybox"] = "/bin/busybox"
        layers = [some, files(SPREAD_MB, 2)]
        registry = Registry(lab, folder, node="client", address="192.168.150.250")
        stack.callback(registry.end)
        document = registry.image("big", "1", *layers, architecture=ARCH, packed=pack)
        manifest = json.loads(registry.ask("GET", f"/v2/big/manifests/{document['digest']}", headers={
            "Accept": document["mediaType"]})[1])
        size = sum(x["size"] for x in manifest["layers"])
        before, t = sent(lab), time.monotonic()
        lab.create("all", "192.168.150.250:5000/big:1", ("/busybox", "sleep", "1000"), replicas=NODES,
                   Placement={"MaxReplicas": 1})
        lab.wait_running("all", NODES, 600)
        emit("spread", f"running_on_{NODES}_nodes", time.monotonic() - t, "s")
        emit("spread", "traffic_of_registry_by_size", (sent(lab) - before) / size, "")


if __name__ == "__main__":
    sys.exit("run it by tests/bench/run")
