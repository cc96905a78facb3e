#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Builds the programs of earlier versions from the git history, and creates a cluster with them.

  earlier.py COMMIT FOLDER     write FOLDER/state-COMMIT.tar.xz, the state directory of a node, for test_upgrade.py"""
import io
import json
import os
import shutil
import subprocess
import sys
import tarfile
import time

from conftest import Lab, wait_for
from own_names import TOP, own_folder

FIRST = "2f81214"  # has no standalone containers, autolock or certificate rotation
COMMITS = (FIRST, "7a342ee")  # the versions from which an upgrade is tested
PROGRAMS = ("swarmd", "swarm-manager", "swarm-netd", "swarm-shim", "swarm-unpack")
TODAYS = os.path.realpath(os.environ.get("SWARM_BIN", os.path.join(TOP, "build/bin")))
STATE = "t1-state"  # the lab in which the state was written; its name is part of paths on disk
STANDALONE_FILES = (("restarting", "/named/file"), ("restarting", "/anonymous/file"), ("restarting", "/file"),
                    ("stopped", "/file"))

# A 600-byte program that waits for a signal. It uses sigtimedwait because the kernel does not deliver unhandled signals
# to PID 1.
PAUSE = """
static long call(long n, long a, long b, long c, long d)
{
    long r;
    register long r10 __asm__("r10") = d;
    __asm__ volatile("syscall" : "=a"(r) : "0"(n), "D"(a), "S"(b), "d"(c), "r"(r10) : "rcx", "r11", "memory");
    return r;
}
void _start(void)
{
    unsigned long all = ~0UL;
    int info[32];
    call(14 /* rt_sigprocmask */, 0, (long)&all, 0, 8);
    call(128 /* rt_sigtimedwait */, (long)&all, (long)info, 0, 8);
    call(231 /* exit_group */, 0, 0, 0, 0);
}"""


def git(*args):
    return subprocess.run(["git", "-c", "safe.directory=*", *args], cwd=TOP, timeout=60, capture_output=True, text=True,
                          stdin=subprocess.DEVNULL)


def build(commit, folder):
    """Builds the programs of a commit into folder/bin, without optimization or debug information to save time."""
    source = os.path.join(folder, "source")
    env = dict(os.environ, CCACHE_BASEDIR=source, CCACHE_NOHASHDIR="1")
    ccache = ["-DCMAKE_C_COMPILER_LAUNCHER=ccache"] if shutil.which("ccache") else []
    git("clone", "--quiet", "--shared", "--no-checkout", TOP, source).check_returncode()
    for command in (["git", "checkout", "--quiet", commit],
                    ["cmake", "-S", ".", "-B", "build", "-G", "Ninja", "-DCMAKE_BUILD_TYPE=Debug",
                     "-DCMAKE_C_FLAGS_DEBUG=-O0", "-DBUILD_TESTING=OFF", *ccache],
                    ["ninja", "-C", "build", *PROGRAMS]):
        r = subprocess.run(command, cwd=source, env=env, timeout=900, stdin=subprocess.DEVNULL, capture_output=True,
                           text=True)
        assert r.returncode == 0, f"{' '.join(command)}: {r.stdout[-3000:]}{r.stderr[-3000:]}"
    os.mkdir(os.path.join(folder, "bin"))
    for p in PROGRAMS:
        shutil.move(f"{source}/build/bin/{p}", f"{folder}/bin/{p}")
    for p in set(os.listdir(TODAYS)) - set(PROGRAMS):  # the lab requires them; the tests do not depend on them
        shutil.copy2(f"{TODAYS}/{p}", f"{folder}/bin/{p}")
    shutil.rmtree(source)
    os.chmod(folder, 0o755)  # the manager's user must be able to execute them
    return os.path.join(folder, "bin")


# ---- creating the state directory ----

def pause_image(lab):
    folder = own_folder("pause")
    try:
        subprocess.run(["gcc", "-Os", "-static", "-nostdlib", "-fno-asynchronous-unwind-tables", "-fno-stack-protector",
                        "-Wl,--build-id=none,-N,-s", "-xc", "-", "-o", folder + "/pause"], input=PAUSE, text=True,
                       check=True, timeout=60)
        data = io.BytesIO()
        with tarfile.open(fileobj=data, mode="w") as tar:
            tar.add(folder + "/pause", "pause")
        with open(folder + "/image.tar", "wb") as f:
            f.write(data.getvalue())
        lab.docker("import", "-c", 'CMD ["/pause"]', folder + "/image.tar", "pause:1")
    finally:
        shutil.rmtree(folder)


def fill(lab):
    """Creates one object of each kind. The first version could not run tasks with secrets, so "keyed" has none."""
    pause_image(lab)
    lab.docker("secret", "create", "--label", "of=before", "key", "-", stdin="the secret")
    lab.docker("config", "create", "words", "-", stdin="the config")
    lab.docker("network", "create", "-d", "overlay", "--subnet", "10.44.0.0/24", "--label", "of=before", "inner")
    lab.docker("node", "update", "--label-add", "room=cellar", "node1")
    lab.docker("service", "create", "--detach", "--name", "keyed", "--replicas", "0", "--secret", "key",
               "--config", "source=words,target=/words", "pause:1")
    lab.docker("service", "create", "--detach", "--name", "steady", "--replicas", "2", "--network", "inner",
               "--publish", "8070:80", "--mount", "type=volume,source=data,target=/data,volume-label=of=before",
               "--label", "of=before", "--env", "A=b", "pause:1")
    with open(f"/proc/{lab.container_pid(lab.wait_running('steady', 2)[0], 1)}/root/data/file", "w") as f:
        f.write("written before")


def fill_standalone(lab):
    """Containers of "docker run", running and not, with a bridge network, an overlay network and volumes."""
    lab.docker("network", "create", "--subnet", "10.45.0.0/24", "--label", "of=before", "local")
    lab.docker("network", "create", "-d", "overlay", "--attachable", "attachable")
    lab.docker("run", "-d", "--name", "restarting", "--restart", "always", "--network", "local", "--ip", "10.45.0.9",
               "--network-alias", "alias", "-p", "8071:80", "-v", "named:/named", "-v", "/anonymous", "-m", "64m",
               "-e", "A=b", "-l", "of=before", "pause:1")
    lab.docker("run", "-d", "--name", "stopped", "--restart", "unless-stopped", "--network", "attachable", "pause:1")
    lab.docker("create", "--name", "created", "--volumes-from", "restarting:ro", "pause:1")
    for name, path in STANDALONE_FILES:
        with open(f"/proc/{lab.api('GET', f'/containers/{name}/json')['State']['Pid']}/root{path}", "w") as f:
            f.write("written before")
    lab.docker("stop", "stopped")


def seen_standalone(lab):
    """What the API shows of those containers, without what a restart changes."""
    found = {name: lab.api("GET", f"/containers/{name}/json") for name in ("restarting", "stopped", "created")}
    kept = ("Id", "Image", "Config", "HostConfig", "Mounts")
    return {name: {"Running": c["State"]["Status"] == "running", **{k: c[k] for k in kept}}
            for name, c in found.items()}


def seen(lab):
    """What the API shows, without the fields that change over time."""
    out = {}
    for path in ("swarm", "nodes", "services", "networks", "secrets", "configs"):
        out[path] = lab.api("GET", "/" + path)
        for one in out[path] if isinstance(out[path], list) else [out[path]]:
            for name in ("Version", "UpdatedAt", "Status", "State", "Description"):
                one.pop(name, None)
    out["tasks"] = {t["ID"]: t["Status"].get("ContainerStatus", {}).get("ContainerID") for t in lab.tasks("steady")}
    return out


def write_state(commit, folder):
    lab = Lab("state")
    assert lab.name == STATE, "another run is at work beside this one"
    programs = own_folder("earlier")
    state = f"/var/lib/swarm-lab/{STATE}/1"
    try:
        lab.env["SWARM_BIN"] = build(commit, programs)
        lab.up(1)
        fill(lab)
        standalone = {}
        if commit != FIRST:
            fill_standalone(lab)
            standalone["standalone"] = seen_standalone(lab)
        with open(state + "/seen.json", "w") as f:
            json.dump({"now": int(time.time()), **seen(lab), **standalone}, f)
        for program in ("swarmd", "swarm-manager"):
            lab.run("kill", 1, program, "TERM")
            wait_for("its end", lambda: lab.pid(program, 1) is None)
        lab.run("kill", 1, "all")
        os.unlink(state + "/manager/raft/reserve")
        subprocess.run(["tar", "-C", state, "--xattrs", "--xattrs-include=trusted.*", "-cJf",
                        f"{folder}/state-{commit}.tar.xz", "."], check=True, timeout=60)
    finally:
        lab.down()
        shutil.rmtree(programs)


if __name__ == "__main__":
    write_state(*sys.argv[1:3])
