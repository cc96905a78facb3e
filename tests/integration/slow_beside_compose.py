# SPDX-License-Identifier: Apache-2.0
"""Small projects under Docker Compose on dockerd, and under "swarm deploy" on three nodes. A program in each says what
it observes, after the first deploy and after a second one, in which the variable V has changed from 1 to 2."""
import concurrent.futures
import dataclasses
import json
import os
import pathlib
import subprocess
import time

import pytest

from helpers.busybox_images import make_images
from helpers.cli import SWARM
from helpers.dockerd import Dockerd
from helpers.lab import make_lab
from helpers.own_names import TOP
from helpers.project_folder import commit
from helpers.third_party import tool

pytestmark = pytest.mark.slow

FILES = {
    "etc/passwd": "root:x:0:0::/:/bin/sh\napp:x:1000:1000::/:/bin/sh\n", "etc/group": "root:x:0:\napp:x:1000:\n",
    "seeded/file": "from the image",
    "bin/idle": "#!/bin/sh\ntrap exit TERM\nsleep 3600 & wait\n",
    "bin/serve": "#!/bin/sh\necho $1 >/tmp/index.html\nhttpd -h /tmp\nexec idle\n",
    "bin/get": "#!/bin/sh\nprintf 'GET / HTTP/1.0\\r\\n\\r\\n' | nc -w 2 $1 80 2>/dev/null | tail -n 1 | grep .\n",
}
IMAGES = {"box:1": ['CMD ["idle"]', "ENV FROM_IMAGE=image"], "user:1": ['CMD ["idle"]', "USER app", "WORKDIR /tmp"],
          "entry:1": ['ENTRYPOINT ["env", "ENTRY=1"]', 'CMD ["idle"]']}
LOG = {"volumes": ["log:/log"]}
VOLUME = {"volumes": {"log": {}}}
V = {"environment": {"V": "$V"}}
DONE = {"condition": "service_completed_successfully"}
ENVIRON = "tr '\\0' '\\n' </proc/1/environ"


def sh(script, **keys):
    return {"command": ["sh", "-c", script.replace("$", "$$")], **keys}


def serve(text, **keys):
    return {"command": ["serve", text], **keys}


def check(script):
    return {"healthcheck": {"test": script, "interval": "1s", "retries": 30}}


def subnet(*subnets, **keys):
    return {"networks": {"default": {"ipam": {"config": [{"subnet": s} for s in subnets]}, **keys}}}


@dataclasses.dataclass
class Project:
    services: dict  # "app" is added if it is missing, and runs the script
    script: str
    first: str
    second: str = ""  # "": as the first
    top: dict = dataclasses.field(default_factory=dict)
    files: dict = dataclasses.field(default_factory=dict)
    owner: int = 0
    ours: tuple = ()  # where we differ: the first and the second result, and the row in the manual's table


PROJECTS = {
    # names and addresses
    "name": Project({"db": serve("db")}, "get db; get name-db-1; get db.name_default", "db db db"),
    "replicas": Project({"db": serve("db", scale=2)}, "get replicas-db-1; get replicas-db-2; get db", "db db db"),
    "container": Project({"db": serve("db", container_name="the-db")}, "get the-db", "db"),
    "alias": Project({"db": serve("db", networks={"default": {"aliases": ["a.example"]}})}, "get a.example", "db"),
    "hostname": Project({"db": serve("db", hostname="host"), "app": {"hostname": "me"}}, "get host; hostname", "db me"),
    "links": Project({"db": serve("db"), "app": {"links": ["db:other"]}}, "get other", "db"),
    "dots": Project({"my.db": serve("db")}, "get my.db", "db"),
    "hosts": Project({"app": {"extra_hosts": ["far=192.0.2.7"]}}, "grep far /etc/hosts", "192.0.2.7 far"),
    "apart": Project({"a": serve("a"), "b": serve("b", networks=["back"])}, "get a; get b || echo none", "a none",
                     top={"networks": {"back": {}}}),
    "static": Project({"db": serve("db$V", networks={"default": {"ipv4_address": "172.30.1.9"}})}, "get 172.30.1.9",
                      "db1", "db2", top=subnet("172.30.1.0/24")),
    "static6": Project({"db": serve("db$V", networks={"default": {"ipv6_address": "fd30::9"}})}, "get fd30::9",
                       "db1", "db2", top=subnet("172.30.2.0/24", "fd30::/64", enable_ipv6=True)),
    "interface": Project({"app": {"networks": {"default": {"ipv4_address": "172.30.3.9"}}}},
                         "ip addr | grep -c 172.30.3.9/", "1", top=subnet("172.30.3.0/24"),
                         ours=("0", "0", "`ipv4_address`")),
    "address": Project({"db": serve("db", hostname="host")},
                       "a() { ping -c 1 -W 1 $1 | grep -o '([0-9.]*)'; }; [ $(a db) = $(a host) ]; echo $?", "0",
                       ours=("1", "1", "A service's name")),
    # order, health and restarts
    "order": Project({"a": sh("sleep 1; echo a >>/log/f", **LOG),
                      "b": sh("echo b >>/log/f", depends_on={"a": DONE}, **LOG),
                      "app": {"depends_on": {"b": DONE}, **LOG}}, "cat /log/f", "a b", "a b a b", top=VOLUME),
    "healthy": Project({"db": sh("sleep 2; exec serve db", **check("get localhost")),
                        "app": sh("get db >/tmp/f; exec idle", depends_on={"db": {"condition": "service_healthy"}})},
                       "cat /tmp/f", "db"),
    "setup": Project({"db": sh("nc -l -p 7000 </dev/null; exec serve db", **check("get localhost")),
                      "setup": sh("for i in $(seq 20); do get db && exit; echo go | nc -w 1 db 7000; sleep 1; done",
                                  depends_on=["db"])}, "get db", "db"),
    "peers": Project({"a": serve("a$V", **check("get b"), **LOG), "b": serve("b$V", **check("get a"), **LOG)},
                     "get a; get b", "a1 b1", "a2 b2", top=VOLUME),
    "seed": Project({"seed": sh("echo $V >>/log/f", **LOG, **V), "app": LOG}, "cat /log/f", "1", "1 2", top=VOLUME),
    "unchanged": Project({"seed": sh("echo run >>/log/f", **LOG), "app": LOG}, "cat /log/f", "run", "run run",
                         top=VOLUME, ours=("run", "run", "`restart`")),
    "failure": Project({"a": sh("echo run >>/log/f; [ $(wc -l </log/f) -gt 1 ] && exec idle; exit 1", **LOG),
                        "app": LOG}, "cat /log/f", "run", "run run", top=VOLUME,
                       ours=("run run", "run run", "`restart`")),
    "retry": Project({"a": sh("echo run >>/log/f; [ $(wc -l </log/f) -gt 1 ] && exec idle; exit 1",
                              restart="on-failure", **LOG), "app": LOG}, "cat /log/f", "run run", top=VOLUME),
    "follows": Project({"db": {**V}, "app": sh("echo up >>/log/f; exec idle", **LOG, depends_on={
        "db": {"condition": "service_started", "restart": True}})}, "cat /log/f", "up", "up up", top=VOLUME),
    "kept": Project({"db": {**V}, "app": sh("echo up >>/log/f; exec idle", **LOG, depends_on=["db"])},
                    "cat /log/f", "up", top=VOLUME),
    "signal": Project({"app": sh("trap 'echo $V >>/log/f; exit' USR1; touch /log/f; sleep 3600 & wait",
                                 stop_signal="SIGUSR1", **LOG, **V)}, "echo x; cat /log/f", "x", "x 1", top=VOLUME),
    # the process
    "variables": Project({"app": {"env_file": "vars", "environment": ["A=file", "B=${B}", "C={{x}}", "D", "E="]}},
                         "echo $A $B $C ${D-unset} ${E-unset} $F $FROM_IMAGE $HOME",
                         "file dotenv {{x}} unset 6 image /", files={"vars": "A=vars\nF='6'\n", ".env": "B=dotenv\n"}),
    "user": Project({"app": {"image": "user:1", "group_add": ["77"]}}, "id -u; id -G; pwd", "1000 1000 77 /tmp"),
    "entrypoint": Project({"app": {"image": "entry:1", "command": "idle"}}, f"{ENVIRON} | grep ENTRY", "ENTRY=1"),
    "limits": Project({"app": {"shm_size": "8m", "ulimits": {"nofile": 999}, "sysctls": {"net.core.somaxconn": 77}}},
                      "ulimit -n; cat /proc/sys/net/core/somaxconn; grep -o 'size=8192k' /proc/mounts; umask",
                      "999 77 size=8192k 0022"),
    "rights": Project({"app": {"read_only": True, "tmpfs": ["/scratch"], "cap_drop": ["CHOWN"]}},
                      "touch /f; echo $?; touch /scratch/f; echo $?; grep CapEff /proc/1/status",
                      "1 0 CapEff: 00000000a80425fa"),
    # files
    "volume": Project({"app": {"volumes": ["log:/seeded"], **V}}, "touch /seeded/$V; ls /seeded", "1 file", "1 2 file",
                      top=VOLUME),
    "anonymous": Project({"app": {"volumes": ["/data"], **V}}, "touch /data/$V; ls /data", "1", "1 2"),
    "owner": Project({"app": {"volumes": [".:/app"]}}, "su app -c 'touch /app/logs/new'; cd /app; "
                     "stat -c '%u:%g %a' logs logs/new run.sh", "1000:1000 755 1000:1000 644 1000:1000 755",
                     files={"logs/f": "", "run.sh": "#!/bin/sh\n"}, owner=1000),
    "foreign": Project({"app": {"image": "user:1", "volumes": ["./d:/d"]}}, "stat -c %u /d/f", "0", files={"d/f": ""},
                       ours=("1000", "1000", "A relative mount")),
    "config": Project({"app": {"configs": [{"source": "s", "target": "/s"}, "text"]}}, "/s; cat /text", "script 1",
                      top={"configs": {"s": {"file": "./s.sh"}, "text": {"content": "1"}}},
                      files={"s.sh": "#!/bin/sh\necho script\n"}),
    "secret": Project({"app": {"secrets": ["word", "empty"]}}, "cd /run/secrets; cat word; wc -c <empty", "pass 0",
                      top={"secrets": {"word": {"file": "./word"}, "empty": {"file": "./empty"}}},
                      files={"word": "pass\n", "empty": ""}),
    "mode": Project({"app": {"secrets": ["word"]}}, "stat -c %a /run/secrets/word", "644", files={"word": "pass"},
                    top={"secrets": {"word": {"file": "./word"}}}, ours=("444", "444", "`secrets`, `configs`")),
    "device": Project({"app": {"volumes": ["dir:/d"]}}, "cat /d/f", "file", files={"d/f": "file"}, top={"volumes": {
        "dir": {"driver": "local", "driver_opts": {"type": "none", "o": "bind", "device": "./d"}}}}),
    "days": Project({"app": {"healthcheck": {"test": "true", "start_period": "1w1d12h", "interval": "1s"}}},
                    "echo up", "up"),
}


def make_folder(root, name, p):
    services = {key: {"image": "box:1", **keys} for key, keys in {"app": {}, **p.services}.items()}
    folder = root / name
    commit(folder, {"compose.yaml": json.dumps({"services": services, **p.top}), **p.files})
    for script in folder.glob("*.sh"):
        script.chmod(0o755)
    subprocess.run(["chown", "-R", f"{p.owner}:{p.owner}", folder], check=True, timeout=30)
    return folder


def observe(folder, p, expected, up, execute, down):
    def run(command, v):
        env = {**os.environ, "V": v, "GIT_CONFIG_GLOBAL": str(folder.parent.parent / "gitconfig")}
        return subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True, timeout=300,
                              stdin=subprocess.DEVNULL)

    seen = []
    for v, wanted in zip("12", expected):
        r = run(up, v)
        text = f"exit {r.returncode}: {r.stdout}{r.stderr}"
        deadline = time.monotonic() + 20
        while r.returncode == 0 and text != wanted and time.monotonic() < deadline:
            text = " ".join(run([*execute, "sh", "-c", p.script], v).stdout.split())
        seen.append(text)
    if down:  # a stack stays, or a similar one would be taken for its successor
        run(down, "2")
    return tuple(seen)


def expected_of(p, ours):
    return p.ours[:2] if ours and p.ours else (p.first, p.second or p.first)


@pytest.fixture(scope="module")
def results(request, tmp_path_factory):
    """(name, whether it is ours) -> a future. The projects mostly wait, so several run at a time."""
    root = tmp_path_factory.mktemp("projects")
    (root / "gitconfig").write_text("[safe]\ndirectory = *\n")
    names = [item.callspec.params["name"] for item in request.session.items if item.module is request.module]
    lab = make_lab("beside", 3, images=())
    try:
        dockerd = Dockerd(lab, "client")
        for peer in lab, dockerd:
            make_images(peer, FILES, IMAGES)
        compose = [tool("docker-compose"), "-H", f"unix://{dockerd.sock(1)}"]
        swarm = [SWARM, "-H", f"unix://{lab.sock(1)}"]

        def run(name, ours):
            p = PROJECTS[name]
            commands = ([*swarm, "deploy", "--wait-timeout", "2m"], [*swarm, "service", "exec", "-T", f"{name}_app"],
                        None) if ours else (
                [*compose, "up", "--detach"], [*compose, "exec", "-T", "app"], [*compose, "down", "--timeout", "0"])
            return observe(make_folder(root / str(ours), name, p), p, expected_of(p, ours), *commands)

        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            yield {(name, ours): pool.submit(run, name, ours) for name in names for ours in (False, True)}
    finally:
        lab.down()


@pytest.mark.parametrize("name", PROJECTS)
def test_a_program_observes_the_same_or_the_manual_has_the_difference(results, name):
    p = PROJECTS[name]
    assert results[name, False].result() == expected_of(p, False), "under Compose"
    assert results[name, True].result() == expected_of(p, True)
    if p.ours:
        assert f"\n| {p.ours[2]}" in pathlib.Path(TOP, "deploy/docs/reference/projects.md").read_text()
