# SPDX-License-Identifier: Apache-2.0
"""What users do. A name that starts with "failing" marks a service that is not expected to converge."""
import json
import signal
import subprocess
import time

from cluster import CLIENT_IP, NODES, UNAVAILABLE, Refused, in_netns, log
from convergence import answering_task, http_get
from helpers.host_listener import HostListener
from workload import IMAGES, OPTIONS, SERVER, has_standalone, nodes_with_data

ACTIONS = {}  # function -> weight


def action(weight, table=ACTIONS):
    def register(function):
        table[function] = weight
        return function
    return register


def run_random(c, table):
    function = c.random.choices(list(table), list(table.values()))[0]
    c.counts["actions"] += 1
    try:
        function(c)
    except (Refused, *UNAVAILABLE) as e:
        c.counts["refused"] += 1
        log(f"  {function.__name__} was refused: {e}")


def some_service(c):
    return c.pick("secret", *sorted(name for name in c.services() if name.startswith(("stack", "web"))))


def overlays(c):
    return sorted(n["Name"] for n in c.get("/networks") if n["Name"].startswith("net"))


def create_or_remove(c, name, *args):
    if name in c.services():
        c.swarm("service", "rm", name)
    else:
        c.swarm("service", "create", "--detach", f"--name={name}", *args)


def stack_service(c, port, is_global):
    service = {"image": c.pick(*IMAGES), "command": "server", "stop_grace_period": "2s",
               "environment": ["TASK={{.Task.ID}}", f"VERSION={c.pick(1, 2)}"],
               "networks": c.random.sample(["default", "common"], c.pick(1, 2))}
    for key, value in (("ports", [c.pick("80", f"{port}:80")]), ("configs", ["settings"]), ("volumes", ["/anonymous"]),
                       ("healthcheck", {"test": ["CMD", "true"], "interval": "2s"})):
        if c.pick(False, True):
            service[key] = value
    labels = c.pick([], ["swarm.placement.strategy=pack"], ["swarm.rebalance=true", "swarm.rebalance.delay=2s"])
    service["deploy"] = {
        **({"mode": "global"} if is_global else {"replicas": c.pick(1, 2, 3), "labels": labels}),
        "endpoint_mode": "vip" if "ports" in service else c.pick("vip", "dnsrr"),
        "restart_policy": {"delay": "1s"},
        "update_config": {"monitor": "1s", "parallelism": c.pick(0, 1, 2), "order": c.pick("stop-first", "start-first"),
                          "failure_action": c.pick("rollback", "continue")},
        "rollback_config": {"monitor": "1s", "failure_action": "continue"},
    }
    return service


def deploy(c, name):
    log(c.stack_files[name])
    c.swarm("stack", "deploy", "--detach", "--prune", "-c", "-", name, stdin=c.stack_files[name].encode())


@action(9)
def deploy_stack(c):
    number = c.pick(0, 1, 2)
    services = {f"s{i}": stack_service(c, 8100 + 10 * number + i, is_global=(number, i) == (0, 1))
                for i in range(c.pick(1, 2, 3))}
    if "s2" in services:
        services["s2"]["depends_on"] = ["s0"]
    network = ({}, {"internal": True}, {"driver_opts": {"encrypted": "false"}})[number]
    c.stack_files[f"stack{number}"] = json.dumps({
        "services": services, "configs": {"settings": {"content": c.pick("a", "b", "c")}},
        "networks": {"default": network, "common": {"external": True}}})
    deploy(c, f"stack{number}")


@action(3)
def repeat_deploy(c):
    if c.stack_files:
        deploy(c, c.pick(*c.stack_files))


@action(4)
def network(c):
    name = c.pick("net0", "net1", "net2")
    if name in overlays(c):
        c.attempt("network", "rm", name)
    else:
        c.swarm("network", "create", "--driver=overlay", "--attachable",
                *c.pick([], ["--ipv6"], ["--opt=encrypted=false"]), name)


@action(5)
def route(c):
    c.swarm("https", "enable", "--detach")
    c.attempt("service", "update", "-d", f"--label-add=swarm.route={c.pick('a', 'b', 'c')}.test", some_service(c))
    c.swarm("node", "update", f"--label-add=swarm.https={c.pick('true', 'false')}", f"node{c.pick(*NODES)}")


@action(4)
def web_service(c):
    options = c.pick(["--init"], ["--container-label=swarm.userns=remap"], ["--label=swarm.exclusive=true"],
                     ["--log-driver=syslog", f"--log-opt=syslog-address=udp://{CLIENT_IP}:514"],
                     ["--reserve-cpu=0.01", "--autoscale-cpu=0.5", "--autoscale-max=3", "--autoscale-window=5s"])
    networks = [f"--network={name}" for name in overlays(c) if c.pick(False, True)]
    create_or_remove(c, c.pick("web0", "web1"), f"--replicas={c.pick(1, 2, 3)}", "--publish=80", *options, *networks,
                     *OPTIONS, *SERVER)


@action(3)
def failing_service(c):
    cause = c.pick([IMAGES[0], "false"], [IMAGES[0], "no-such-program"],
                   ["--limit-memory=8M", IMAGES[0], "tail", "/dev/zero"],
                   ["--mount=type=bind,source=/no-such-folder,target=/mnt", *SERVER],
                   ["--health-cmd=false", "--health-interval=1s", "--health-retries=1", *SERVER])
    create_or_remove(c, c.pick("failing0", "failing1"), "--secret=key", "--publish=80", *OPTIONS, *cause)


@action(2)
def scheduled_job(c):
    create_or_remove(c, "job", "--cron=*/4 * * * * *", "--cron-overlap", c.pick("skip", "wait", "replace", "allow"),
                     "--mode", c.pick("replicated-job", "global-job"), "--network=common", "--stop-grace-period=1s",
                     *c.pick([], ["--cron-timeout=3s"]), IMAGES[0], "sleep", c.pick(0, 5))


@action(3)
def run_job(c):
    """Each job has a time limit, so the command ends even if no node can take the task."""
    name, limit, command, status = c.pick(("job-succeeds", "30s", "seq 1000", 0), ("job-fails", "30s", "exit 3", 3),
                                          ("job-hangs", "2s", "sleep 600", 124))
    if name not in c.services():
        c.swarm("service", "create", "--detach", f"--name={name}", "--cron=@yearly", f"--cron-timeout={limit}",
                "--cron-overlap=replace", "--mode", c.pick("replicated-job", "global-job"), "--network=common",
                "--stop-grace-period=1s", IMAGES[0], "sh", "-c", command)
    c.swarm("service", "run", name, status=status)


@action(6)
def update(c):
    number = c.random.randrange(100)
    change = c.pick("--force", f"--image={c.pick(*IMAGES)}", f"--env-add=VERSION={number}", f"--label-add=n={number}")
    c.swarm("service", "update", "--detach", change, some_service(c))


@action(3)
def roll_back(c):
    if (name := some_service(c)) != "secret":  # which would return to an earlier version of the secret
        c.attempt("service", "rollback", "--detach", name)


@action(5)
def scale(c):
    c.attempt("service", "scale", "--detach", f"{some_service(c)}={c.random.randrange(6)}")


@action(3)
def restart(c):
    name = some_service(c)
    for command in c.pick(["restart"], ["stop", "start"], ["stop", "restart"]):
        c.swarm("service", command, "--detach", name)
        time.sleep(c.random.random() / 2)


@action(5)
def standalone_container(c):
    node = c.pick(*sorted(set(NODES) - c.unreachable))
    if has_standalone(c, node):
        c.swarm("rm", "--force", "standalone", node=node)
        return
    args = c.pick(["--rm", IMAGES[1], "true"], ["--detach", "--restart=always", "--publish=7000:80", *SERVER])
    c.swarm("run", "--name=standalone", "--pull=never", "--network", c.pick("bridge", "common", *overlays(c)), *args,
            node=node)


@action(2)
def publish_port_of_host_listener(c):
    """The listener ends with the action, so the service must have the port when the cluster has converged."""
    if "conflict" in c.services():
        c.swarm("service", "rm", "conflict")
        return
    node = c.pick(*sorted(set(NODES) - c.unreachable))
    if time.monotonic() < c.next_port_conflict.get(node, 0):
        return
    # A node reports a problem that returns sooner for longer each time, which would delay convergence.
    c.next_port_conflict[node] = time.monotonic() + 900
    c.counts["host listeners"] += 1
    port = 10000 + c.counts["host listeners"]  # a node may still publish the previous one
    with HostListener(c.lab, node, c.pick("0.0.0.0", "::", "127.0.0.1"), port):
        c.swarm("service", "create", "--detach", "--name=conflict", f"--publish={port}:80", *OPTIONS, *SERVER)
        for _ in range(10):
            time.sleep(0.1)
            answer = answering_task(f"{c.proc(node)}/ns/net", "127.0.0.1", port)
            assert answer == "host" or isinstance(answer, TimeoutError), f"node{node}:{port} answers {answer!r}"


@action(3)
def update_secret(c):
    value = c.random.randbytes(8).hex()
    c.secret_values.add(value)
    c.swarm("secret", "update", c.pick("--detach", "--signal=HUP"), "key", "-", stdin=value.encode())
    c.secret_values = {value}


@action(8)
def killed_clients(c):
    """Clients of streams that never read their output and are then killed."""
    task, service = f"global.node{c.pick(*NODES)}", some_service(c)
    container = c.pick("standalone", *(found["Id"] for found in c.get("/containers/json")))
    commands = ["events", "stats", f"save {IMAGES[0]}", "node ping node4", "volume export --pause data",
                f"service logs --follow {service}", f"service stats {service}", f"service cp {task}:/bin -",
                f"service exec {task} cat", f"service exec {task} seq 200000", f"exec -i {container} cat",
                f"logs --follow {container}", f"wait {container}", f"export {container}",
                f"attach --no-stdin --sig-proxy=false {container}", "service run job"]
    clients = [subprocess.Popen(c.argv(command.split()), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                stderr=subprocess.DEVNULL) for command in c.random.sample(commands, 4)]
    for client, delay_s in zip(clients, (0.03, 0.1, 0.3, 1)):
        time.sleep(delay_s)
        client.kill()
        client.communicate(timeout=60)
    assert all(p.returncode >= 0 or p.returncode == -signal.SIGKILL for p in clients), clients


@action(3)
def monitor(c):
    for node in set(NODES) - c.unreachable:
        in_netns(c.client_netns, http_get, c.lab.ip(node), 9323, "/metrics")
    in_netns(c.client_netns, http_get, c.lab.ip(c.manager()), 8080, "/state.json")
    c.swarm(*c.pick("service why global", "service history secret", "system df --all-nodes", "system audit --tail=5",
                    "volume ls --all-nodes", f"backup {c.folder}/backup").split())


@action(4)
def write_and_move_volume(c):
    record = c.random.randbytes(8).hex()
    if c.swarm("service", "exec", "database", "sh", "-c", f"echo {record} >>/data/records && echo ok") == "ok\n":
        c.records.add(record)
    target = c.pick(*sorted(set(NODES) - set(nodes_with_data(c)[:1])))
    c.swarm("volume", "move", "--detach", "data", f"node{target}")


@action(3)
def drain_or_activate(c):
    drained = [n["ID"] for n in c.get("/nodes") if n["Spec"]["Availability"] == "drain"]
    if drained:
        c.swarm("node", "update", "--availability=active", drained[0])
    else:
        c.swarm("node", "update", "--availability=drain", f"node{c.pick(*NODES)}")


@action(3)
def remove_stack(c):
    if c.stack_files:
        name = c.pick(*c.stack_files)
        del c.stack_files[name]
        c.swarm("stack", "rm", name)
