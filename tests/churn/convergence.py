# SPDX-License-Identifier: Apache-2.0
"""What must hold once commands and faults have stopped. Each check yields a message for each violation."""
import contextlib
import http.client
import itertools
import socket
import struct
import time

from cluster import NODES, UNAVAILABLE, in_netns, is_alive, read
from routes import check_routes
from workload import active_moves, nodes_with_data

TASK_ID, SERVICE_NAME = "com.docker.swarm.task.id", "com.docker.swarm.service.name"


def http_get(address, port, path):
    with contextlib.closing(http.client.HTTPConnection(address, port, timeout=10)) as connection:
        connection.request("GET", path)
        return connection.getresponse().read().decode()


def answering_task(netns, address, port):
    """Returns the ID of the task that answers, or the exception."""
    try:
        return in_netns(netns, http_get, address, port, "/task")
    except UNAVAILABLE as e:
        return e


def resolve(name):
    """Returns the A records from the container's DNS server, which compresses their names (RFC 1035, 4.1)."""
    labels = b"".join(struct.pack(f"{len(label) + 1}p", label.encode()) for label in name.split("."))
    query = struct.pack("!HHH6x", 1, 0x100, 1) + labels + struct.pack("!xHH", 1, 1)
    with socket.socket(type=socket.SOCK_DGRAM) as s:
        s.settimeout(5)
        s.sendto(query, ("127.0.0.11", 53))
        answer = s.recv(4096)
    records = answer[len(query):][:16 * int.from_bytes(answer[6:8], "big")]
    return {socket.inet_ntoa(address) for address, in struct.iter_unpack("!12x4s", records)}


def must_converge(name):
    return not name.startswith(("failing", "job", "cron", "swarm-proxy"))  # check_routes() covers the proxy


def pid_of(task):
    return task["Status"]["ContainerStatus"]["PID"]


def addresses_of(task):
    return {a["Network"]["ID"]: a["Addresses"][0].partition("/")[0] for a in task["NetworksAttachments"]
            if not a["Network"]["Spec"].get("Ingress")}


class Snapshot:
    def __init__(self, c):
        self.nodes, self.services, self.tasks = c.get("/nodes"), c.services(), c.tasks()
        running = [t for t in self.tasks if t["Status"]["State"] == "running"]
        self.running = {name: [t for t in running if t.get("ServiceID") == s["ID"]]
                        for name, s in self.services.items() if must_converge(name)}
        self.all_running = list(itertools.chain(*self.running.values()))


def check_nodes(c, now):
    if len(now.nodes) != len(NODES):
        yield f"the cluster has {len(now.nodes)} nodes"
    for n in now.nodes:
        reachability = (n.get("ManagerStatus") or {}).get("Reachability", "reachable")
        # failing_service() exceeds a memory limit on purpose.
        problems = [p for p in n["Status"].get("Problems", [])
                    if p["Kind"] != "oom-kill" or " failing" not in p["Message"]]
        if (n["Status"]["State"], reachability) != ("ready", "reachable") or problems:
            yield f"node {n['ID']}: {n['Status']}, {reachability}"
    if c.get("/swarm").get("RootRotationInProgress"):
        yield "the root CA is still being rotated"


def check_services(c, now):
    for name, running in now.running.items():
        service = now.services[name]
        spec, update = service["Spec"], (service.get("UpdateStatus") or {}).get("State", "completed")
        wanted = 0 if service.get("StoppedAt") else spec["Mode"].get("Replicated", {}).get("Replicas", len(NODES))
        dependency = spec["Labels"].get("swarm.depends-on", "").partition(":")[0]
        if dependency and not now.running.get(dependency):
            continue  # it was stopped, removed or scaled to 0, or is reported itself
        if len(running) != wanted or update in ("updating", "rollback_started"):
            yield f"{name}: {len(running)} of {wanted} tasks run, and its update is {update}"
        elif "paused" not in update:
            yield from (f"{name}: task {t['ID']} has an outdated specification" for t in running
                        if set(t["Spec"]["ContainerSpec"]["Env"]) != set(spec["TaskTemplate"]["ContainerSpec"]["Env"]))
    known = {s["ID"] for s in now.services.values()}
    yield from (f"task {t['ID']} has no service" for t in now.tasks if t.get("ServiceID") not in known)


def check_schedule(c, now):
    job, limit = now.services["cron"], time.strftime("%FT%T", time.gmtime(time.time() - 20))
    runs = job["CronStatus"].get("Runs") or []
    if not job.get("StoppedAt") and not any(r["State"] == "complete" and r["EndedAt"] > limit for r in runs):
        yield "the scheduled job has not succeeded for 20 s"


def check_containers(c, now):
    known = {t["ID"] for t in now.tasks}
    for n in now.nodes:
        node = int(n["Description"]["Hostname"].removeprefix("node"))
        containers = {x["Labels"][TASK_ID]: x for x in c.get("/containers/json?all=1", node) if TASK_ID in x["Labels"]}
        steady = {task: x for task, x in containers.items()
                  if must_converge(x["Labels"][SERVICE_NAME]) or x["Labels"][SERVICE_NAME] not in now.services}
        yield from (f"node{node}: {x['Names']} has no task" for task, x in steady.items() if task not in known)
        running = {task for task, x in steady.items() if x["State"] == "running"}
        if difference := running ^ {t["ID"] for t in now.all_running if t["NodeID"] == n["ID"]}:
            yield f"node{node}: the containers and the tasks disagree on whether {difference} run"
    yield from (f"task {t['ID']} has no process" for t in now.all_running if not is_alive(pid_of(t)))


def check_data(c, now):
    yield from (f"a move has not ended: {move}" for move in active_moves(c))
    if len(nodes_with_data(c)) != 1:
        yield f"the volume is on the nodes {nodes_with_data(c)}"
    for task in now.running["database"]:
        if lost := c.records - set(read(f"/proc/{pid_of(task)}/root/data/records").split()):
            yield f"acknowledged records are missing: {lost}"
    for task in now.running["secret"]:
        if (value := read(f"/proc/{pid_of(task)}/root/run/secrets/key")) not in c.secret_values:
            yield f"task {task['ID']} has the secret {value!r} instead of one of {c.secret_values}"


def check_published_ports(c, now):
    owners = {p.get("PublishedPort"): name for name, s in now.services.items() for p in s["Endpoint"].get("Ports", [])}
    c.ports.update(filter(None, owners))
    for port, node in itertools.product(sorted(c.ports), NODES):
        if port not in owners:
            answer = answering_task(c.client_netns, c.lab.ip(node), port)
            if not isinstance(answer, ConnectionRefusedError):
                yield f"node{node}:{port} is not published any more, but the result is {answer!r}"
        tasks = {t["ID"] for t in now.running.get(owners.get(port), [])}
        for _ in tasks:
            c.counts["requests"] += 1
            if (answer := answering_task(c.client_netns, c.lab.ip(node), port)) not in tasks:
                yield f"{owners[port]} on node{node}:{port}: {answer!r}"


def check_overlays(c, now):
    clients = {(t["NodeID"], frozenset(addresses_of(t))): t for t in now.all_running}
    for ((_, networks), client), (name, tasks) in itertools.product(clients.items(), now.running.items()):
        netns, by_network = f"/proc/{pid_of(client)}/ns/net", {}
        for task in tasks:
            for network in networks & set(addresses_of(task)):
                by_network.setdefault(network, {})[addresses_of(task)[network]] = {task["ID"]}
        if not by_network:
            continue
        expected = dict(itertools.chain(*(found.items() for found in by_network.values())))
        if (answer := in_netns(netns, resolve, f"tasks.{name}")) not in map(set, (expected, *by_network.values())):
            yield f"tasks.{name} in task {client['ID']}: {answer} instead of {set(expected)}"
        for vip in now.services[name]["Endpoint"].get("VirtualIPs", []):
            if vip["NetworkID"] in by_network:
                expected[vip["Addr"].partition("/")[0]] = {t["ID"] for t in tasks}
        for address, allowed in expected.items():
            c.counts["requests"] += 1
            if (answer := answering_task(netns, address, 80)) not in allowed:
                yield f"{name} at {address} from task {client['ID']}: {answer!r}"


def violations(c):
    """Only the first is returned, because each check relies on the ones before it."""
    now = Snapshot(c)
    checks = (check_nodes, check_services, check_schedule, check_containers, check_data, check_published_ports,
              check_overlays, check_routes)
    return itertools.islice(itertools.chain(*(check(c, now) for check in checks)), 1)
