# SPDX-License-Identifier: Apache-2.0
"""Names that no other test run on this machine uses: "t1-services", in a run beside it "t2-services".

A run has the lowest number that no living process holds. So whatever carries a number that can be held
was left by a run that was killed, and goes when the next one begins."""
import functools
import glob
import itertools
import os
import re
import shutil
import socket
import subprocess
import tempfile

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
LAB = os.path.join(TOP, "deploy/lab/lab")
LABS = ("/run/swarm-lab/", "/var/lib/swarm-lab/")
NAMESPACES = "/run/netns/"
FOLDERS = os.path.join(tempfile.gettempdir(), "swarm-")


def hold(number):
    """A socket that keeps the number from others until it is closed; None: another process has it."""
    s = socket.socket(socket.AF_UNIX)
    try:
        s.bind(f"\0swarm-test-run-{number}")  # no file: the kernel forgets it with the process
    except OSError:
        s.close()
        return None
    return s


def found(number, *places):
    return {p[len(place):] for place in places for p in glob.glob(f"{place}t{number}-*")}


def remove(number):
    for name in found(number, *LABS):
        subprocess.run([LAB, "down"], env=dict(os.environ, LAB=name), stdin=subprocess.DEVNULL,
                       check=True, timeout=120)
    for name in found(number, NAMESPACES):
        pids = subprocess.run(["ip", "netns", "pids", name], capture_output=True, text=True, timeout=30)
        subprocess.run(["kill", "-KILL", *pids.stdout.split()], stderr=subprocess.DEVNULL, timeout=30)
        subprocess.run(["ip", "netns", "del", name], check=True, timeout=30)
    for name in found(number, FOLDERS):
        shutil.rmtree(FOLDERS + name, ignore_errors=True)


@functools.cache
def this_run():
    """(number, the socket that holds it)"""
    mine = next((n, s) for n in itertools.count(1) if (s := hold(n)))
    numbers = {m[1] for name in found("*", *LABS, NAMESPACES, FOLDERS) if (m := re.match(r"t(\d+)-", name))}
    for number in map(int, numbers if os.geteuid() == 0 else ()):
        if number == mine[0]:
            remove(number)
        elif held := hold(number):
            with held:
                remove(number)
    return mine


def own(what):
    return f"t{this_run()[0]}-{what}"


def own_folder(what):
    """A new temporary folder; the caller removes it."""
    return tempfile.mkdtemp(prefix=f"swarm-{own(what)}-")


def left(name):
    """Everything on this machine that carries the name."""
    things = [f"netns {n}" for n in os.listdir("/run/netns") if n.startswith(f"swl-{name}-")] \
        if os.path.isdir("/run/netns") else []
    for folder, dirs, _ in os.walk("/sys/fs/cgroup"):
        if folder.count("/") > 5:
            dirs[:] = []
        things += [os.path.join(folder, d) for d in dirs if d.startswith(f"swarm-lab-{name}-")]
    for path in (f"/run/swarm-lab/{name}", f"/var/lib/swarm-lab/{name}"):
        things += [path] if os.path.exists(path) else []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open(f"/proc/{pid}/cmdline", "rb") as f:
                words = f.read()
            with open(f"/proc/{pid}/environ", "rb") as f:
                env = f.read()
        except OSError:
            continue
        if f"/{name}/".encode() in words or f"\0LAB={name}\0".encode() in b"\0" + env + b"\0":
            if int(pid) != os.getpid():
                things.append(f"process {pid} {words!r}")
    with open("/proc/self/mountinfo") as f:
        things += [line for line in f if f"/{name}/" in line or f"swl-{name}-" in line]
    return things
