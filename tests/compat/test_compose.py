# SPDX-License-Identifier: Apache-2.0
"""Common commands of current "docker compose" and of Debian's docker-compose 1.29 on one node."""
import json
import os
import re
import signal
import subprocess
import urllib.parse

import pytest

from helpers.compose_files import FILES, MANY
from helpers.lab import make_lab, wait_for
from helpers.registries import Registry
from helpers.third_party import BUILD, client_env, find_clients, find_compose_1, tool

SWARM = os.path.join(BUILD, "bin/swarm")

PULLED = "services: {one: {image: 'localhost:5000/pulled:1'}}"


@pytest.fixture(scope="module")
def lab():
    lab = make_lab("compose", 1, join=False)
    yield lab
    lab.down()


class Compose:
    """One of the compose programs, in a directory whose name is the project name."""

    def __init__(self, lab, program, config, folder, **env):
        self.lab, self.program, self.folder = lab, program, folder
        self.is_old = len(program) == 1
        # Without this setting, 1.29 builds with whichever "docker" it finds instead of using the API.
        self.env = client_env(lab, config, COMPOSE_DOCKER_CLI_BUILD="0" if self.is_old else "1", **env)
        folder.mkdir()
        for name, text in FILES.items():
            (folder / name).write_text(text)

    def start(self, *args):
        return subprocess.Popen([*self.program, *args], env=self.env, cwd=self.folder, text=True,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                start_new_session=True)

    def run(self, *args, ends=0):
        r = subprocess.run([*self.program, *args], env=self.env, cwd=self.folder, text=True, timeout=60, check=False,
                           stdin=subprocess.DEVNULL, capture_output=True)
        assert r.returncode == ends, f"{args}: exit {r.returncode}\n{r.stdout}{r.stderr}"
        return r.stdout

    def containers(self, service=None):
        """Returns the inspected containers, sorted by container number."""
        labels = [f"com.docker.compose.project={self.folder.name}"]
        labels += [f"com.docker.compose.service={service}"] if service else []
        filters = urllib.parse.quote(json.dumps({"label": labels}))
        found = self.lab.api("GET", "/containers/json?all=1&filters=" + filters)
        found.sort(key=lambda c: int(c["Labels"]["com.docker.compose.container-number"]))
        return [self.lab.api("GET", f"/containers/{c['Id']}/json") for c in found]

    def is_gone(self):
        names = [v["Name"] for v in self.lab.api("GET", "/volumes")["Volumes"] or []]
        names += [n["Name"] for n in self.lab.api("GET", "/networks")]
        return not self.containers() and not [n for n in names if n.startswith(self.folder.name)]


@pytest.fixture(scope="module", params=["today", "1.29"])
def make(request, lab, tmp_path_factory):
    """Returns a function that creates a Compose for a project name."""
    folder = tmp_path_factory.mktemp("compose")
    env = {}
    if request.param == "today":
        clients = find_clients(folder / "config")
        program, config = [clients.docker, "compose"], clients.config
        if clients.buildx_version() < (0, 17):  # also if it reports no version; compose then builds without it
            env["DOCKER_BUILDKIT"] = "0"
    else:
        program, config = [find_compose_1()], str(folder / "config")
    return lambda name: Compose(lab, program, config, folder / (name + "-" + request.param.replace(".", "")),
                                **env)


@pytest.fixture(scope="module")
def project(make):
    project = make("p")
    try:
        project.run("up", "-d", "--build", "--scale", "web=3", *([] if project.is_old else ["--wait"]))
        yield project
    finally:
        project.run("--profile", "tools", "down", "-v", "-t", "1")
    assert project.is_gone()


def test_depends_on_conditions_are_honoured(project, lab):
    db, setup, *web = project.containers("db") + project.containers("setup") + project.containers("web")
    assert db["State"]["Health"]["Status"] == "healthy"
    assert (setup["State"]["Status"], setup["State"]["ExitCode"]) == ("exited", 0)
    assert [c["State"]["Status"] for c in web] == ["running"] * 3
    for c in web:
        wait_for("its words", lambda c=c: "serving" in lab.docker("logs", c["Id"]).stdout)
    logs = project.run("logs", "--no-color")
    assert logs.count("| done") == 3 and re.search(r"setup[-_]1 +\| kept", logs)
    assert project.run("ps").count(" Up ") == 4


def test_each_replica_has_a_port_of_the_range(project, lab):
    ports = [c["NetworkSettings"]["Ports"]["80/tcp"][0]["HostPort"] for c in project.containers("web")]
    assert len(set(ports)) == 3 and set(ports) <= {str(p) for p in range(8100, 8105)}
    for port in ports:
        wait_for("its page", lambda p=port: lab.get(1, p) == "of .env\n")
    assert project.run("port", "--index", "2", "web", "80").strip() == "0.0.0.0:" + ports[1]


def test_container_is_created_with_several_networks(project, lab):
    for c in project.containers("web"):
        networks = c["NetworkSettings"]["Networks"]
        assert set(networks) == {f"{project.folder.name}_{n}" for n in ("inner", "outer")}
        assert all("web" in n["Aliases"] and n["IPAddress"] for n in networks.values())
    assert "Name:\tstore" in lab.docker("exec", project.containers("web")[0]["Id"], "nslookup", "store").stdout


def test_exec_and_run(project):
    told = project.run("exec", "-T", "--index", "2", "web", "sh", "-c", "echo $FROM_FILE; exit 5", ends=5)
    assert told == "of the file\n"
    assert project.run("run", "--rm", "-T", "tool") == "a tool\n"
    project.run("run", "--rm", "-T", "--no-deps", "web", "sh", "-c", "test -e /data/setup && exit 3", ends=3)
    assert len(project.containers()) == 5


def test_config_output_is_complete_and_valid_as_a_stack(project):
    whole = project.run("config")
    assert "of .env" in whole and "of the file" in whole and "8100-8104" in whole
    if not project.is_old:  # a stack file does not accept this port range
        whole = whole.replace("8100-8104", '"8100"').replace("build:", "image: web:1\n    build:")
        stack = subprocess.run([SWARM, "stack", "config", "-c", "-"], text=True, timeout=20, check=True,
                               capture_output=True, input=whole)
        assert "published: 8100\n" in stack.stdout


def test_restart_stop_and_followed_logs(project, lab):
    before = [c["Id"] for c in project.containers("web")]
    with project.start("logs", "--no-color", "-f", "--tail", "1", "db") as logs:
        try:
            lab.docker("exec", project.containers("db")[0]["Id"], "sh", "-c", "echo followed > /proc/1/fd/1")
            assert any("| followed" in line for line in logs.stdout)
            project.run("restart", "-t", "5", "web")
            project.run("stop", "-t", "5")
            assert logs.wait(20) == 0
        finally:
            logs.kill()
    assert [c["Id"] for c in project.containers("web")] == before
    assert {c["State"]["Status"] for c in project.containers()} == {"exited"}
    assert all(c["State"]["ExitCode"] != 137 for c in project.containers())
    project.run("up", "-d", "--scale", "web=1")
    assert [c["Id"] for c in project.containers("web")] == before[:1]


def test_interrupt_stops_the_project_gracefully(make):
    project = make("ctrl")
    with project.start("up", "db") as up:
        try:
            wait_for("the service", lambda: [c for c in project.containers() if c["State"]["Running"]])
            if project.is_old:
                assert any("Attaching to" in line for line in up.stdout)
            os.killpg(up.pid, signal.SIGINT)
            assert "racefully" in up.communicate(timeout=30)[0]
            assert [c["State"]["ExitCode"] for c in project.containers()] == [143]
        finally:
            up.kill()
            project.run("down", "-v")
    assert project.is_gone()


def test_pull(make, lab, tmp_path):
    project = make("pull")
    (project.folder / "compose.yaml").write_text(PULLED)
    registry = Registry(lab, str(tmp_path))
    try:
        registry.image("pulled", "1", {"file": b"of the registry"})
        project.run("pull")
        assert lab.api("GET", "/images/localhost:5000/pulled:1/json")["RepoDigests"]
    finally:
        registry.end()
        lab.docker("rmi", "localhost:5000/pulled:1", check=False)


def test_build_without_up(make, lab):
    project = make("build")
    project.run("build", "--build-arg", "WORD=given")
    image = project.folder.name + ("_web" if project.is_old else "-web")
    assert lab.docker("run", "--rm", image, "cat", "/www/index.html").stdout == "given\n" and project.is_gone()


def test_up_builds_by_bake(lab, tmp_path):
    clients = find_clients(tmp_path / "config", compose=tool("docker-compose"))
    project = Compose(lab, [clients.docker, "compose"], clients.config, tmp_path / "baked")
    try:
        for word in ("first", "second"):
            (project.folder / ".env").write_text("WORD=" + word)
            assert "load local bake definitions" in project.run("up", "-d", "--build", "--no-deps", "web")
            assert project.run("exec", "-T", "web", "cat", "/www/index.html") == word + "\n"
    finally:
        project.run("down", "-v", "-t", "1")


@pytest.mark.parametrize("make", ["today"], indirect=True)  # docker-compose 1.29 does not know these keys
def test_keys_of_the_current_compose_specification(make, lab):
    project = make("many")
    (project.folder / "compose.yaml").write_text(MANY)
    try:
        project.run("up", "-d")
        main, = project.containers("main")
        networks = {k.split("_")[1]: v for k, v in main["NetworkSettings"]["Networks"].items()}
        assert set(networks) == {"one", "two", "six"}
        assert (networks["one"]["IPAddress"], networks["one"]["MacAddress"]) == ("10.78.0.9", "02:42:ac:11:00:99")
        assert networks["six"]["GlobalIPv6Address"] == "fd00:78::9"
        inside = project.run("exec", "-T", "main", "sh", "-c", "cat /etc/inline /run/secrets/key /etc/hosts; "
                             "ulimit -n; cat /proc/sys/net/core/somaxconn; hostname; "
                             "mount | grep -c ' /made \\| /t '").split("\n")
        assert inside[0] == "in of .envFROM_FILE=of the file" and inside[-5:-1] == ["1000", "1024", "ha", "2"]
        assert "1.2.3.4 z" in " ".join(" ".join(inside).split())
        assert "ha" in project.run("exec", "-T", "beside", "hostname")
        wait_for("the linked one", lambda: "10.78.0.9" in project.run("logs", "linked"))
        assert "Running" not in project.run("up", "-d")  # nothing changed, so nothing is recreated
        assert project.containers("main")[0]["Id"] == main["Id"]
    finally:
        project.run("down", "-v", "-t", "1")
    assert project.is_gone()
