# SPDX-License-Identifier: Apache-2.0
"""The swarm CLI, invoked as "docker", sends the same requests and prints the same output as Docker CLI 28.2.2.

The expected results are in fixtures/docker-28.jsonl. Both CLIs talk to a mock daemon, so nothing is started.
After adding a command line here, record the file again:

  PATH=/where/docker-28/is:$PATH python3 tests/compat/test_cli_requests.py"""
import functools
import json
import os
import re
import shlex
import subprocess
import tempfile
from pathlib import Path

import pytest

from helpers.cli import SWARM
from helpers.fake_daemon import FakeDaemon

TOP = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../..")
AGE = re.compile(r"\b\d+ (?:year|month|week|day)s ago")
ID = "0123456789ab" + "cd" * 26
GONE = (404, {"message": "No such container: gone"})
STAT = ("eyJuYW1lIjoiZXRjIiwic2l6ZSI6NDA5NiwibW9kZSI6MjE0NzQ4NDE0MSwibXRp"
        "bWUiOiIyMDI2LTAxLTAxVDAwOjAwOjAwWiIsImxpbmtUYXJnZXQiOiIifQ==")
STATS = {"id": ID, "name": "/c1", "pids_stats": {"current": 3},
         "cpu_stats": {"cpu_usage": {"total_usage": 3000000}, "system_cpu_usage": 90000000, "online_cpus": 2},
         "precpu_stats": {"cpu_usage": {"total_usage": 1000000}, "system_cpu_usage": 30000000},
         "memory_stats": {"usage": 5 << 20, "limit": 1 << 30, "stats": {"inactive_file": 1 << 20}},
         "networks": {"eth0": {"rx_bytes": 1234567, "tx_bytes": 890}, "eth1": {"rx_bytes": 1, "tx_bytes": 2}},
         "blkio_stats": {"io_service_bytes_recursive": [{"op": "read", "value": 4096}, {"op": "Write", "value": 8192}]}}
IMAGE = {"Id": "sha256:" + "ab" * 32, "RepoTags": ["web:1"], "Created": 1700000000, "Size": 5000000,
         "SharedSize": 1000000, "Containers": 1}
CONTAINER = {"Id": ID, "Names": ["/c1"], "Image": "web:1", "Command": "sleep 100000", "Created": 1700000000,
             "State": "running", "Status": "Up 2 days", "SizeRw": 12000, "SizeRootFs": 5012000, "Ports": [],
             "Mounts": [{"Type": "volume", "Name": "v1", "Driver": "local", "Destination": "/data"}]}
USAGE = {"LayersSize": 9000000, "Images": [IMAGE, dict(IMAGE, Id="sha256:" + "cd" * 32, RepoTags=[], Containers=0)],
         "Containers": [CONTAINER, dict(CONTAINER, Names=["/c2"], State="exited", SizeRw=34)],
         "Volumes": [{"Name": "v1", "Driver": "local", "UsageData": {"Size": 4096, "RefCount": 1}},
                     {"Name": "v2", "Driver": "local", "UsageData": {"Size": 100, "RefCount": 0}}], "BuildCache": []}
EVENTS = [{"Type": "container", "Action": "die", "scope": "local", "time": 1700000000, "timeNano": 1700000000123456789,
           "Actor": {"ID": ID, "Attributes": {"name": "c1", "exitCode": "3", "image": "web:1"}}},
          {"Type": "network", "Action": "create", "scope": "swarm", "time": 1700000001,
           "Actor": {"ID": "n1", "Attributes": {}}}]
ANSWERS = [
    ("GET /events", "".join(json.dumps(event) + "\n" for event in EVENTS).encode()),
    (r"\w+ /containers/gone.*", GONE),
    ("POST /containers/create", (201, {"Id": ID, "Warnings": ["too hot"]})),
    ("GET /containers/json", [CONTAINER]),
    (r"GET /containers/\w+/json", {
        "Id": ID, "Name": "/c1", "State": {"Running": True}, "HostConfig": {}, "Config": {"Tty": False},
        "NetworkSettings": {"Ports": {"80/tcp": [{"HostIp": "0.0.0.0", "HostPort": "8080"},
                                                 {"HostIp": "::", "HostPort": "8080"}],
                                      "53/udp": [{"HostIp": "127.0.0.1", "HostPort": "5353"}], "90/tcp": None}}}),
    (r"GET /containers/\w+/changes", [{"Kind": 0, "Path": "/etc"}, {"Kind": 1, "Path": "/etc/new"},
                                      {"Kind": 2, "Path": "/tmp/old"}]),
    (r"GET /containers/\w+/stats", STATS),
    (r"GET /containers/\w+/export", b"a tar"),
    (r"POST /containers/\w+/update", {"Warnings": ["no swap"]}),
    (r"POST /containers/\w+/wait", {"StatusCode": 3}),
    (r"HEAD /containers/\w+/archive", (200, {}, {"X-Docker-Container-Path-Stat": STAT})),
    ("POST /commit", (201, {"Id": "sha256:" + "ef" * 32})),
    ("POST /containers/prune", {"ContainersDeleted": [ID], "SpaceReclaimed": 123456}),
    ("POST /networks/prune", {"NetworksDeleted": ["n1", "n2"]}),
    ("POST /volumes/prune", {"VolumesDeleted": ["v1"], "SpaceReclaimed": 10}),
    ("POST /images/prune", {"ImagesDeleted": [{"Untagged": "a:1"}, {"Deleted": "sha256:" + "ab" * 32}],
                            "SpaceReclaimed": 5000000}),
    ("POST /networks/create", (201, {"Id": "n" * 64, "Warning": ""})),
    ("POST /volumes/create", (201, {"Name": "v1"})),
    ("POST /build/prune", {"CachesDeleted": None, "SpaceReclaimed": 0}),
    ("GET /system/df", USAGE),
    ("GET /images/json", [IMAGE]),
    ("GET /networks", [{"Name": "n1"}, {"Name": "n2"}]),
    (r"(POST|DELETE) .*", (204, b"")),
]

CREATES = ("""
-it --rm --name c1 web:1 sh -c 'echo a'
-e A=1 -e B= -e NOT_SET_HERE -e HOME --env-file env web:1
-l a=b --label c --label-file labels web:1
-p 80 -p 8080:81 -p 127.0.0.1:8082:82/udp -p 9000-9002:90-92 -p 9100-9110:93 -p '[::1]:94:94' -p 95-96 web:1
-p target=80,published=8080 -p 53:53/SCTP --expose 100-101/udp --expose 7 -P web:1
-v /etc:/hostetc:ro -v named:/data:nocopy -v ./x:/x -v .:/z -v /anonymous -v a:/b web:1
--mount type=bind,src=/etc,dst=/e,readonly --mount type=volume,src=v,dst=/v,volume-nocopy web:1
--mount type=tmpfs,dst=/t,tmpfs-size=1m,tmpfs-mode=1777 --tmpfs /scratch:size=1m,noexec --tmpfs /run web:1
-w /tmp -u 7:8 -h h1 --domainname d --entrypoint /bin/sh --init --read-only --privileged web:1 x y
--entrypoint '' --init=false web:1
--cap-add NET_ADMIN --cap-drop ALL --group-add 33 --security-opt no-new-privileges --security-opt label=disable web:1
--security-opt systempaths=unconfined --security-opt seccomp=profile.json web:1
--device /dev/fuse --device /dev/a:/dev/b --device /dev/c:r --device /dev/d:/dev/e:rw web:1
--device vendor.com/gpu=0 --device-cgroup-rule 'c 1:3 rwm' --gpus all web:1
--gpus 2 --gpus '"device=0,1","capabilities=utility,compute"' --gpus driver=nvidia,count=1,options=a=b web:1
--ulimit nofile=1024:2048 --ulimit core=0 --sysctl net.core.somaxconn=256 --shm-size 64m --pids-limit 50 web:1
-m 64m --memory-reservation 32m --memory-swap -1 --memory-swappiness 10 --oom-kill-disable --oom-score-adj 5 web:1
--memory-swap 1g --cpus 1.5 -c 512 --cpu-period 100000 --cpu-quota 50000 --cpuset-cpus 0-1 --cpuset-mems 0 web:1
--blkio-weight 500 --blkio-weight-device /dev/sda:200 --device-read-bps /dev/sda:1mb web:1
--device-write-iops /dev/sda:9 --security-opt seccomp=unconfined web:1
--pid host --ipc host --uts host --userns host --cgroupns private --cgroup-parent /x --runtime runc web:1
--pid container:c9 --network container:c9 web:1
--network n1 --network-alias A --network-alias b --ip 10.0.0.9 --ip6 fd00::9 --link c9:db web:1
--network name=n1,alias=Web,ip=10.0.0.9,driver-opt=a=b --network name=n2,mac-address=02:00:00:00:00:01 web:1
--network host web:1
--net n1 --net-alias x --link-local-ip 169.254.1.2 web:1
--mac-address 02:00:00:00:00:01 --link c9 web:1
--dns 8.8.8.8 --dns 127.0.0.1 --dns-option ndots:2 --dns-opt timeout:1 --dns-search example.com --dns-search . web:1
--add-host a:1.2.3.4 --add-host b=::1 --add-host c:[::1] --add-host d:host-gateway web:1
--log-driver json-file --log-opt max-size=1m --log-opt tag web:1
--restart on-failure:3 --stop-signal INT --stop-timeout 5 web:1
--restart always --health-cmd true --health-interval 3s --health-timeout 2s --health-retries 2 web:1
--health-start-period 1m --health-start-interval 500ms web:1
--no-healthcheck --volumes-from c9:ro --volume-driver local --storage-opt size=1g --annotation a=b web:1
-a stdin -a STDOUT web:1
--platform linux/amd64 --pull never registry:5000/a/b@sha256:""" + "0f" * 32).strip().splitlines()

MISTAKES = """
--nosuch web:1
-p x web:1
-p 1.2.3:80:80 web:1
-p 80/icmp web:1
-p 80-81:90-95 web:1
-p published web:1=x
--publish published=1,x web:1
--expose 1:2 web:1
-v : web:1
-v /a:/b:ro:x web:1
-v '' web:1
--mount type=bind web:1
--mount type=volume,dst=/x,bind-propagation=shared web:1
--device x web:1
--device /dev/a:/dev/b:z web:1
--device-cgroup-rule x web:1
--gpus x web:1
--ulimit nofile web:1
--ulimit nofile=2:1 web:1
--sysctl vm.swappiness=1 web:1
-m x web:1
--memory-swappiness 101 web:1
--cpus x web:1
--pid x web:1
--uts x web:1
--userns x web:1
--cgroupns x web:1
--network n1 --network host web:1
--network n1 --network n1 web:1
--network name=n1,ip=1.2.3.4 --ip 1.2.3.5 web:1
--network-alias a web:1
--mac-address x web:1
--dns x web:1
--add-host x web:1
--add-host a:x web:1
--log-driver none --log-opt a=b web:1
--restart :3 web:1
--restart on-failure:x web:1
--restart always --rm web:1
--no-healthcheck --health-cmd true web:1
--health-interval=-1s web:1
--security-opt seccomp web:1
--env =x web:1
--label '' web:1
-a x web:1
--link a:b:c web:1
--blkio-weight-device /dev/sda:5 web:1
--device-read-bps sda:5 web:1
--pull x web:1
--name
UPPER
""".strip().splitlines()

OTHERS = """
start c1 c1
start c1 gone
stop c1 gone c1
stop -t 3 -s INT c1
restart -t 0 c1
kill c1
kill -s HUP c1 gone
pause c1
unpause c1 gone
rm c1
rm -fv c1
rm -f gone
rm gone
rm -l /c1/db
wait c1 c1
wait gone
rename c1 c2
rename gone c2
rename c1 ''
update -m 64m --cpus 0.5 c1
update --restart always c1 gone
update --memory-swap -1 --pids-limit 10 c1
update c1
port c1
port c1 80
port c1 53/udp
port c1 81
port c1 x
port gone
diff c1
diff gone
top c1 -o pid
top gone
export c1
export gone
commit c1
commit -a me -m words -c 'CMD x' -c 'ENV A=1' -p=false c1 repo:2
commit c1 repo
commit c1 UPPER
stats --no-stream c1
stats --no-stream
stats --no-stream --no-trunc --format '{{.Container}} {{.ID}} {{.MemPerc}}' c1
stats --no-stream gone
container prune -f
container prune -f --filter until=24h --filter label!=x
container prune
network create --subnet 10.9.0.0/16 --gateway 10.9.0.1 --ip-range 10.9.1.0/24 --aux-address r=10.9.0.5 n1
network create -o com.docker.network.bridge.name=br9 --internal --ipv6 --subnet fd09::/64 -l a=b n1
network connect --alias a,b --alias c --ip 10.9.0.7 --link c9:db --driver-opt a=b n1 c1
network connect --ip6 fd09::7 --link-local-ip 169.254.1.1 --gw-priority 2 n1 c1
network disconnect -f n1 c1
network prune -f
volume create -o type=tmpfs -o device=tmpfs -l a=b v1
volume prune -f
volume prune -af
image prune -f
image prune -a
system prune -f
system prune --volumes --all --force --filter label=x
system prune
system prune --filter label=x --filter until=1h
system df
system df -v
system df --format '{{.Type}}: {{.Size}}'
events --since 1 --until 2026-01-01T00:00:00Z
events --filter type=container --filter event=die --filter event=start --filter label=a=b --filter image=web
events --format '{{.Type}} {{.Action}} {{.Actor.ID}} {{.Actor.Attributes.name}} {{.TimeNano}}'
events --format '{{json .Actor}}'
events --format '{{.Type'
events --filter x
ps
ps -a --no-trunc --size --filter status=running
ps -q
inspect -s c1 --format '{{.Name}}'
attach gone
cp gone:/etc .
cp c1:/etc c1:/x
cp a b
cp nosuch c1:/x
cp c1:/etc/x /nosuch/folder/x
run -d -it web:1
run -d -a stdout web:1
run -it web:1
run --cidfile labels web:1
run --detach --name gone web:1
""".strip().splitlines()

HELP = """attach commit diff exec export kill logs pause port ps rename restart rm run start stats stop top unpause
update wait system_df system_prune container_prune container_ls container_inspect network_connect network_disconnect
network_create network_prune volume_prune image_prune""".split()
LINES = [*("create " + line for line in CREATES), *("run -d " + line for line in MISTAKES), *OTHERS,
         *(line.replace("_", " ") + " --help" for line in HELP)]
RECORDED = Path(__file__).parent / "fixtures" / "docker-28.jsonl"


class Client:
    """A CLI, a working directory with the files that its options refer to, and a mock daemon."""

    def __init__(self, program, folder):
        self.folder = folder
        self.program = program
        self.mock = FakeDaemon(str(folder / "socket"), ANSWERS)
        (folder / "env").write_text("\ufeff# comment\r\nFROM_FILE=1 # no comment\r\n\r\nHOME\r\nNOT_SET_HERE\r\n"
                                    "Q=\"a b\"\r\n")
        (folder / "labels").write_text("from.file=x\nbare\n")
        (folder / "profile.json").write_text('{ "defaultAction": "SCMP_ACT_ALLOW",\n "syscalls": [] }\n')

    def run(self, line):
        env = {"HOME": str(self.folder), "PATH": os.environ["PATH"], "DOCKER_HOST": self.mock.host}
        r = subprocess.run([self.program, *shlex.split(line)], text=True, input="", capture_output=True, timeout=20,
                           env=env, cwd=self.folder)
        asked = [[method, path, without_nothing(query), plain(body)]
                 for method, path, query, body in self.mock.taken()]
        if line.startswith(("stats", "attach", "cp", "run")):  # their requests differ in order or number
            asked = []
        seen = {"status": r.returncode, "stdout": r.stdout, "stderr": r.stderr, "asked": sorted(asked, key=str)}
        return json.loads(AGE.sub("AGE", json.dumps(seen).replace(str(self.folder), "FOLDER")))


def without_nothing(o):
    """Removes empty and zero fields, which are equivalent to absent ones."""
    if isinstance(o, dict):
        o = {k: without_nothing(v) for k, v in o.items()}
        return {k: v for k, v in o.items() if v not in (None, "", 0, False, [], {}, [0, 0])}
    return [without_nothing(x) for x in o] if isinstance(o, list) else o


def plain(body):
    try:
        o = json.loads(body or "{}")
    except ValueError:
        return body
    host = o.get("HostConfig", {})
    for volume in o.get("Volumes") or {}:
        o["Volumes"][volume] = 1
    for port in o.get("ExposedPorts") or {}:
        o["ExposedPorts"][port] = 1
    env = dict(each.partition("=")[::2] for each in o.get("Env") or [])
    o["Env"] = sorted(f"{k}={v}" for k, v in env.items())  # the last value wins
    o.pop("CheckDuplicate", None)  # only older clients send it
    (host.get("Binds") or []).sort()  # the Docker CLI sends them in random order
    (host.get("Ulimits") or []).sort(key=str)
    if host.get("MemorySwappiness") == -1:
        del host["MemorySwappiness"]
    if host.get("RestartPolicy", {}).get("Name") == "no":
        del host["RestartPolicy"]
    return without_nothing(o)


@functools.cache
def recorded():
    return {line: seen for line, seen in map(json.loads, RECORDED.read_text().splitlines())}


@pytest.fixture(scope="module")
def client(tmp_path_factory):
    folder = tmp_path_factory.mktemp("same")
    os.symlink(SWARM, folder / "docker")
    client = Client(str(folder / "docker"), folder)
    yield client
    client.mock.shutdown()


@pytest.mark.parametrize("line", LINES)
def test_requests_and_output_match_docker_28(client, line):
    assert client.run(line) == recorded()[line]


@pytest.mark.parametrize("line, offered", [
    ("stop ''", ["c1"]), ("container rm c", ["c1"]), ("cp c", ["c1:"]), ("run --network n", ["n1", "n2"]),
    ("run web", ["web:1"]), ("run web:1 ''", []), ("network connect n1 ''", ["c1"]), ("run --volumes-from ''", ["c1"]),
    ("rename c1 ''", []), ("update --restart un", ["unless-stopped"]),
])
def test_shell_completion_offers_names(client, line, offered):
    assert client.run("__complete " + line)["stdout"].split()[:-1] == offered


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        stock = Client("docker", Path(scratch))
        RECORDED.write_text("".join(json.dumps([line, stock.run(line)]) + "\n" for line in LINES))
