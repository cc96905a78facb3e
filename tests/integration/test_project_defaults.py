# SPDX-License-Identifier: Apache-2.0
"""What a Compose project can rely on without any key, also through drains and outages. slow_beside_compose.py compares
the rest with Compose itself."""
import json
import os
import pathlib
import signal

import pytest

from helpers.cli import swarm
from helpers.guarded_registry import guarded
from helpers.lab import make_lab, wait_for
from helpers.project_folder import commit, write
from helpers.task_files import inside
from helpers.third_party import tool

QUICK = {"update_config": {"monitor": "1ms"}, "rollback_config": {"monitor": "1ms"}}
SERVE = "echo {} >/tmp/index.html; httpd -h /tmp; trap exit TERM; sleep 1000 & wait"


@pytest.fixture(scope="module")
def cluster():
    lab = make_lab("projdef", 3, managers=1)
    yield lab
    lab.down()


@pytest.fixture
def lab(cluster):
    yield cluster
    for stack in swarm(cluster, "stack", "ls", "--format", "{{.Name}}").stdout.split():
        swarm(cluster, "stack", "rm", stack)
    for i in 1, 2, 3:
        swarm(cluster, "node", "update", "--availability", "active", f"node{i}")


def service(script="exec sleep 1000", **keys):
    return {"image": "busybox:1", "command": ["sh", "-c", script], "stop_grace_period": "1s", **keys,
            "deploy": {**QUICK, **keys.get("deploy", {})}}


def deploy(lab, folder, stack, services, *options, status=0, **top):
    commit(folder, {"compose.yaml": json.dumps({"services": services, **top}), "change": os.urandom(4).hex()})
    return swarm(lab, "deploy", "--wait-timeout", "60s", *options, stack, cwd=folder, status=status).output


def wait_answer(lab, client, host, text, port=80):
    script = f"printf 'GET / HTTP/1.0\\r\\n\\r\\n' | nc -w 2 {host} {port} | tail -n 1"
    wait_for(f"{text} from {host}", lambda: swarm(lab, "service", "exec", "-T", client, "sh", "-c", script,
                                                  check=False).stdout.strip() == text, 60)


def node_of(lab, name):
    return lab.number_of(lab.wait_running(name, 1)[0]["NodeID"])


def drain(lab, name):
    swarm(lab, "node", "update", "--availability", "drain", "--wait", f"node{node_of(lab, name)}")


def test_success_is_final_and_a_failed_step_is_not_repeated(lab, tmp_path):
    services = {"seed": service("echo $$V", environment={"V": "1"})}
    deploy(lab, tmp_path, "once", services)
    services["seed"]["environment"]["V"] = "2"
    deploy(lab, tmp_path, "once", services)
    deploy(lab, tmp_path, "once", services)
    assert [t["Status"]["State"] for t in lab.tasks("once_seed")] == ["complete"] * 2
    assert [swarm(lab, "stack", "logs", "--raw", "--tail", n, "once").stdout for n in (1, 2)] == ["2\n", "1\n2\n"]
    services = {"step": service("exit 3"),
                "web": service(depends_on={"step": {"condition": "service_completed_successfully"}})}
    assert "not restarted" in deploy(lab, tmp_path, "half", services, status=1)
    assert len(lab.tasks("half_step")) == 1


def test_a_server_that_exits_with_0_fails_the_deploy(lab, tmp_path):
    assert "must keep running" in deploy(lab, tmp_path, "exits", {"web": service("true", ports=["8090:80"])}, status=1)


def test_a_drain_and_a_deploy_start_a_server_again_whatever_its_policy(lab, tmp_path):
    services = {"web": service(restart="no")}
    deploy(lab, tmp_path, "again", services)
    drain(lab, "again_web")
    task, = lab.wait_running("again_web", 1)
    os.kill(task["Status"]["ContainerStatus"]["PID"], signal.SIGKILL)
    wait_for("its end", lambda: not lab.tasks("again_web", desired_state="running"))
    said = deploy(lab, tmp_path, "again", services)
    assert "restart service again_web\n        a task has ended" in said and "No changes" not in said
    lab.wait_running("again_web", 1)
    assert "No changes." in deploy(lab, tmp_path, "again", services)


def test_the_labels_replace_no_task_of_a_stack_that_lacks_them(lab, tmp_path):
    services = {"db": service(SERVE.format("db"), deploy={"labels": {"swarm.compose": "false"}}), "app": service()}
    deploy(lab, tmp_path, "old", services)
    before = lab.wait_running("old_db", 1)[0]["ID"]
    del services["db"]["deploy"]["labels"]
    deploy(lab, tmp_path, "old", services)
    wait_answer(lab, "old_app", "old-db-1", "db")
    assert [t["ID"] for t in lab.tasks("old_db")] == [before]


@pytest.mark.parametrize("mode", ["vip", "dnsrr"])
def test_members_that_need_each_other_become_healthy_also_in_an_update(lab, tmp_path, mode):
    def member(other, version):
        return service(SERVE.format(version), deploy={"endpoint_mode": mode},
                       healthcheck={"test": f"nc -w 1 {other} 80 </dev/null", "interval": "500ms", "retries": 30})

    for version in 1, 2:
        deploy(lab, tmp_path, mode, {"a": member("b", version), "b": member("a", version)})
    assert len(lab.tasks(f"{mode}_a") + lab.tasks(f"{mode}_b")) == 4


def test_static_addresses_last_and_belong_to_one_stack(lab, tmp_path):
    def at(text, **addresses):
        return service(SERVE.format(text), networks={"default": addresses})

    networks = {"default": {"enable_ipv6": True, "ipam": {"config": [{"subnet": "172.30.0.0/24"},
                                                                     {"subnet": "fd30::/64"}]}}}
    services = {"app": service(), "db": at("one", ipv4_address="172.30.0.2", ipv6_address="fd30::2")}
    deploy(lab, tmp_path, "fixed", services, networks=networks)
    wait_answer(lab, "fixed_app", "172.30.0.2", "one")
    wait_answer(lab, "fixed_app", "fd30::2", "one")
    assert "fd30::2" in swarm(lab, "service", "exec", "fixed_app", "nslookup", "db").stdout
    output = deploy(lab, tmp_path, "second", services, networks=networks, status=1)
    assert "overlaps with network fixed_default" in output
    services.update(db=at("two", ipv4_address="172.30.0.2", ipv6_address="fd30::7"),
                    new=at("new", ipv4_address="172.30.0.3"))
    deploy(lab, tmp_path, "fixed", services, networks=networks)
    drain(lab, "fixed_db")
    for address, text in ("172.30.0.2", "two"), ("fd30::7", "two"), ("172.30.0.3", "new"):
        wait_answer(lab, "fixed_app", address, text)
    output = deploy(lab, tmp_path, "guest", {"db": at("guest", ipv4_address="172.30.0.2")}, status=1,
                    networks={"default": {"name": "fixed_default", "external": True}})
    assert "compose.yaml:1" in output and "172.30.0.2 is in use by service fixed_db" in output


def test_a_subnet_may_overlap_the_bridge_of_the_node(tmp_path):
    def at(name, node, host, **keys):
        return service(SERVE.format(name), networks={"default": {"ipv4_address": f"172.18.0.{host}"}},
                       deploy={"placement": {"constraints": [f"node.hostname=={node}"]}}, **keys)

    def ipam(**pool):
        return {"default": {"ipam": {"config": [pool]}}}

    def check():
        for client in services:
            for host, text in ("a", "a"), ("b", "b"), ("172.18.0.2", "b"), ("c", "c"), ("tasks.same_c", "c"):
                wait_answer(lab, f"same_{client}", host, text)
        for node in 1, 2:
            wait_for("the routing mesh", lambda: lab.get(node, 8093) == "a\n")
            wait_answer(lab, "same_a", lab.ip(node), "a", 8093)
        wait_for("the host-mode port", lambda: lab.get(1, 8094) == "b\n")
        wait_answer(lab, "same_c", lab.ip(1), "b", 8094)  # masqueraded
        wait_answer(lab, "same_a", "172.18.0.1", "b", 8094)  # the node, as under Compose
        wait_answer(lab, "same_b", "172.18.0.1", "a", 8093)
        return [swarm(lab, "service", "exec", "-T", f"same_{name}", "sh", "-c", "ip -4 -o addr; ip route").stdout
                for name in services]

    lab = make_lab("projbridge", 2, managers=1)  # no container has taken an egress address yet
    try:
        assert lab.api("GET", "/networks/bridge")["IPAM"]["Config"][0]["Subnet"] == "172.18.0.0/16"
        # a starts first, so the next egress address of its node is b's static address.
        services = {"a": at("a", "node1", 3, ports=["8093:80"]), "c": at("c", "node2", 4),
                    "b": at("b", "node1", 2, depends_on=["a"],
                            ports=[{"target": 80, "published": 8094, "mode": "host"}])}
        deploy(lab, tmp_path, "same", services, networks=ipam(subnet="172.18.0.0/16"))
        before = check()
        lab.run("kill", 1, "swarmd")
        lab.run("start", 1)
        assert check() == before

        swarm(lab, "stack", "rm", "same")
        output = deploy(lab, tmp_path, "wide", {"a": service(restart="no")}, networks=ipam(subnet="172.16.0.0/12"),
                        status=1)
        assert "the subnet 172.16.0.0/12 contains 172.18.0.1" in output
        swarm(lab, "stack", "rm", "wide")
        swarm(lab, "network", "create", "-d", "overlay", "--attachable", "--subnet", "172.18.128.0/24", "part")
        lab.docker("run", "-d", "--name", "plain", "busybox:1", "sleep", "1000")
        refused = lab.docker("network", "connect", "part", "plain", check=False)
        assert "172.18.128.0/24 overlaps 172.18.0.0/16" in refused.stderr
        lab.docker("run", "-d", "--name", "inner", "--network", "part", "busybox:1", "sleep", "1000")
        assert "overlaps 172.18.0.0/16" in lab.docker("network", "connect", "bridge", "inner", check=False).stderr
    finally:
        lab.down()


def test_a_project_on_the_docker_socket_stays_together(lab, tmp_path):
    def nodes():
        return {t["NodeID"] for name in services for t in lab.running(f"sock_{name}")}

    write(tmp_path, {"docker.sock": ""})
    services = {"proxy": service(volumes=[f"{tmp_path}/docker.sock:/var/run/docker.sock:ro"]), "web": service(scale=2),
                **{n: service(f"echo {n} >>/data/f; exec sleep 1000", volumes=[f"{n}:/data"]) for n in "ab"}}
    assert "sock_proxy mounts the Docker socket" in deploy(lab, tmp_path / "p", "sock", services,
                                                           volumes={"a": {}, "b": {}})
    assert "Docker socket" not in swarm(lab, "deploy", "sock", cwd=tmp_path / "p").output
    before, = nodes()
    drain(lab, "sock_proxy")
    wait_for("one other node", lambda: len(nodes() - {before}) == len(nodes()) == 1)
    for name in "ab":
        task, = lab.wait_running(f"sock_{name}", 1)
        wait_for("its data", lambda: pathlib.Path(inside(task, "/data/f")).read_text().split() == [name] * 2)


@pytest.mark.slow
def test_traefik_serves_all_hosts_also_after_a_drain(lab, tmp_path):
    def site(name, **keys):
        return service(SERVE.format(name), **keys, labels={
            f"traefik.http.routers.{name}.rule": f"Host(`{name}.test`)",
            f"traefik.http.services.{name}.loadbalancer.server.port": "80"})

    def wait_hosts():
        for name in "api", "admin", "site":
            wait_for(name, lambda: lab.client("curl", "-sm", "2", "-H", f"Host: {name}.test",
                                              f"http://{lab.ip(1)}:8091/").stdout == f"{name}\n", 60, 0.3)

    for i in 1, 2, 3:  # the nodes of a lab share their files, but each has its own socket
        (tmp_path / f"node{i}").mkdir()
        (tmp_path / f"node{i}/docker.sock").symlink_to(lab.sock(i))
    proxy = {"image": "busybox:1", "ports": ["8091:80"],
             "volumes": [{"type": "bind", "source": f"{tmp_path}/{{{{.Node.Hostname}}}}/docker.sock",
                          "target": "/var/run/docker.sock", "read_only": True}, f"{tool('traefik')}:/traefik:ro",
                         *(f"{path}:{path}:ro" for path in ("/usr", "/lib", "/lib64") if os.path.exists(path))],
             "command": ["/traefik", "--providers.docker", "--global.checkNewVersion=false",
                         "--global.sendAnonymousUsage=false"]}
    deploy(lab, tmp_path / "p", "hosts", {"proxy": proxy, "api": site("api", volumes=["data:/data"]),
                                          "admin": site("admin", ports=["8092:80"]), "site": site("site")},
           volumes={"data": {}})
    wait_hosts()
    drain(lab, "hosts_proxy")
    wait_hosts()


def test_files_and_secrets_are_as_on_the_laptop(lab, tmp_path):
    commit(tmp_path, {"d/f": "file", "start": "#!/bin/sh\nexec sleep 1000\n", "word": ""})
    (tmp_path / "start").chmod(0o755)
    os.chown(tmp_path, 1000, 1001)
    write(tmp_path, {"gitconfig": "[safe]\ndirectory = *\n", "compose.yaml": json.dumps({
        "services": {"app": {**service(volumes=["d:/d"], configs=["start"], secrets=["word"]), "command": "/start"}},
        "volumes": {"d": {"driver_opts": {"type": "none", "o": "bind", "device": "./d"}}},
        "configs": {"start": {"file": "start"}}, "secrets": {"word": {"file": "word"}}})})
    for word, options in ("", []), ("pass", []), ("", ["--allow-empty"]):
        write(tmp_path, {"word": word})
        swarm(lab, "deploy", *options, "files", cwd=tmp_path, env={"GIT_CONFIG_GLOBAL": str(tmp_path / "gitconfig")})
        task, = lab.wait_running("files_app", 1)
        assert pathlib.Path(inside(task, "/run/secrets/word")).read_text() == word
    assert swarm(lab, "service", "exec", "files_app", "stat", "-c", "%u:%g %s", "/d/f").stdout == "1000:1001 4\n"


def test_missing_source_of_a_read_only_mount_does_not_stop_the_task(lab, tmp_path, tmp_path_factory):
    """The first deploy uses the long syntax, which creates nothing."""
    def deploy_with(mount, status):
        (tmp_path / "compose.yaml").write_text(f"""services:
  web: {{image: 'busybox:1', command: sleep 1000, stop_grace_period: 0s, volumes: [{mount}],
        deploy: {{update_config: {{monitor: 1ms}}, restart_policy: {{delay: 10ms}}}}}}""")
        return swarm(lab, "deploy", "missing", cwd=tmp_path, status=status)

    path = tmp_path_factory.mktemp("host") / "media"
    long_syntax = f"{{type: bind, source: '{path}', target: /media, read_only: true}}"
    assert "bind source path does not exist" in deploy_with(long_syntax, 1).stderr
    deploy_with(f"'{path}:/media:ro', '/etc/timezone:/etc/timezone'", 0)
    mounts = lab.service("missing_web")["Spec"]["TaskTemplate"]["ContainerSpec"]["Mounts"]
    assert [m["BindOptions"]["CreateMountpoint"] for m in mounts] == [True, True] and path.is_dir()
    swarm(lab, "stack", "rm", "missing")


def test_dry_run_refuses_what_exceeds_a_limit(lab, tmp_path):
    def attempt(*options, status, networks=(), **keys):
        web = {"image": "busybox:1", "deploy": {"replicas": 0}, "networks": list(networks), **keys}
        project = {"services": {"web": web}, "networks": {name: {} for name in networks}}
        (tmp_path / "compose.yaml").write_text(json.dumps(project))
        return swarm(lab, "deploy", *options, "limits", cwd=tmp_path, status=status).stderr

    def variables(value):
        return {f"V{i}": value * 100000 for i in range(8)}

    names = [f"n{i}" for i in range(32)]
    assert "has 32 networks, and the limit is 31" in attempt("--dry-run", networks=names, status=1)
    assert "32 networks, including ingress" in attempt("--dry-run", networks=names[1:], ports=["80"], status=1)
    attempt("--dry-run", networks=names[1:], status=0)
    attempt(environment=variables("a"), status=0)
    attempt(environment=variables("a"), status=0)
    assert "limits_web is too large" in attempt("--dry-run", environment=variables("b"), status=1)
    assert "limits_web is too large" in attempt(environment=variables("b"), status=1)
    assert lab.api("GET", "/stacks/limits")["State"] == "done"
    attempt(status=0)
    swarm(lab, "stack", "rm", "limits")


def test_refusals_say_what_to_do(lab, tmp_path):
    write(tmp_path, {"dist/app.js": "built"})
    services = {"web": service(volumes=["./dist:/www"])}
    assert "mount it with :ro" in deploy(lab, tmp_path, "dist", services, "--dry-run", status=1)
    deploy(lab, tmp_path, "dist", services, "--dry-run", "--no-upload", "dist")
    assert "longer than 56 characters" in deploy(lab, tmp_path, "n" * 57, services, "--dry-run", status=1)
    services = {"vpn": service(), "app": service(network_mode="service:vpn")}
    assert "by its name in place of localhost" in deploy(lab, tmp_path, "vpn", services, "--dry-run", status=1)


def test_a_login_reaches_the_nodes(lab, tmp_path, monkeypatch):
    monkeypatch.setenv("DOCKER_CONFIG", str(tmp_path / "config"))
    image, registry = "localhost:5073/app:1", guarded(lab, tmp_path, 5073)
    try:
        swarm(lab, "login", "-u", "ann", "--password-stdin", "localhost:5073", stdin="secret")
        swarm(lab, "build", "--push", "-t", image, "-", stdin="FROM busybox:1\nLABEL private=1\n")
        swarm(lab, "rmi", "-f", image)
        app = service(image=image, deploy={"placement": {"constraints": ["node.hostname==node1"]}})
        deploy(lab, tmp_path / "p", "private", {"app": app})
    finally:
        registry.end()


def test_history_tells_no_restart_policy_from_always(lab, tmp_path):
    deploy(lab, tmp_path, "policy", {"app": service()})
    deploy(lab, tmp_path, "policy", {"app": service(restart="always")})
    assert "RestartPolicy.Condition added: any" in swarm(lab, "service", "history", "policy_app").stdout
    swarm(lab, "service", "rollback", "-d", "policy_app")
    assert "RestartPolicy" not in lab.service("policy_app")["Spec"]["TaskTemplate"]


def test_includes_build_limits_and_override_files_are_read_as_by_compose(lab, tmp_path):
    write(tmp_path, {"a.yaml": "networks: {default: {internal: true}}",
                     "b.yaml": "networks: {default: {driver: bridge}}",
                     "compose.override.yml": "{}", "compose.override.yaml": "{}",
                     "Dockerfile": "FROM busybox:1\nRUN test $(ulimit -n) = 321 -a $(ulimit -Hc) = 0\n"})
    services = {"app": service(build={"context": ".", "ulimits": {"nofile": 321, "core": {"soft": 0, "hard": 0}}})}
    assert "compose.override.yml exists" in deploy(lab, tmp_path, "read", services, status=1)
    deploy(lab, tmp_path, "read", services, "-f", "compose.yaml", include=["a.yaml", "b.yaml"])
    assert lab.api("GET", "/networks/read_default")["Internal"]


@pytest.mark.slow
def test_a_project_fails_over_together_and_keeps_its_address(lab, tmp_path):
    write(tmp_path, {"docker.sock": ""})
    swarm(lab, "node", "update", "--availability", "pause", "node1")
    services = {"proxy": service(volumes=[f"{tmp_path}/docker.sock:/var/run/docker.sock:ro"]), "app": service(),
                "web": service(SERVE.format("web"), restart="no", networks={"default": {"ipv4_address": "172.30.0.2"}})}
    deploy(lab, tmp_path / "p", "outage", services, networks={"default": {"ipam": {"config": [
        {"subnet": "172.30.0.0/24"}]}}})
    failed = node_of(lab, "outage_web")
    swarm(lab, "node", "update", "--availability", "active", "node1")
    lab.run("kill", failed, "all")
    try:
        wait_for("the failover", lambda: all(node_of(lab, f"outage_{name}") != failed for name in services), 120)
        assert len({node_of(lab, f"outage_{name}") for name in services}) == 1
        wait_answer(lab, "outage_app", "172.30.0.2", "web")
    finally:
        lab.run("start", failed)
