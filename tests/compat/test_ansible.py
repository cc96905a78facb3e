# SPDX-License-Identifier: Apache-2.0
"""Debian 13's Ansible runs fixtures/playbook.yml twice, with Docker's client and with ours as "docker"."""
import json
import re
import subprocess
from pathlib import Path

import pytest

from helpers import debian13
from helpers.cli import SWARM
from helpers.lab import make_lab
from helpers.third_party import client_env, find_clients, tool

pytestmark = pytest.mark.slow
PLAYBOOK = Path(__file__).parent / "fixtures/playbook.yml"


@pytest.fixture
def lab():
    lab = make_lab("ansible", 1, join=False)
    yield lab
    lab.down()


def play(lab, folder, client):
    """Returns the result of each task, by its name."""
    programs = debian13.ansible()
    variables = {"socket": "unix://" + lab.sock(1), "client": str(client), "address": lab.ip(1), "folder": str(folder),
                 "ansible_python_interpreter": str(programs / "python3")}
    env = client_env(lab, str(folder / "config"), ANSIBLE_HOME=str(folder / "home"), ANSIBLE_NOCOLOR="1",
                     ANSIBLE_REMOTE_TMP=str(folder / "tmp"), LC_ALL="C.UTF-8")
    r = subprocess.run([programs / "python3", programs / "ansible-playbook", "-i", "localhost,", "-c", "local",
                        "-e", json.dumps(variables), PLAYBOOK], env=env, cwd=folder, stdin=subprocess.DEVNULL,
                       stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=300)
    assert r.returncode == 0 and "Cannot parse" not in r.stdout, r.stdout
    return dict(re.findall(r"^TASK \[(.*?)\].*?^(ok|changed): ", r.stdout, re.M | re.S))


@pytest.mark.parametrize("program", ["docker", "swarm"])
def test_second_run_changes_nothing(lab, tmp_path, program):
    (tmp_path / "Dockerfile").write_text("FROM busybox:1\nRUN touch /built\n")
    (tmp_path / ".dockerignore").write_text("*\n")
    client = tmp_path / "docker"
    # Ansible refuses the default build of Compose, which reports the version "dev".
    target = find_clients(tmp_path / "config", tool("docker-compose")).docker if program == "docker" else SWARM
    client.symlink_to(target)
    names = re.findall(r"^    - name: (.*)", PLAYBOOK.read_text(), re.M)

    assert play(lab, tmp_path, client) == {name: "ok" if name == "tasks" else "changed" for name in names}
    containers = {c["Id"] for c in lab.api("GET", "/containers/json")}
    assert len(containers) == 5
    assert play(lab, tmp_path, client) == dict.fromkeys(names, "ok")
    assert {c["Id"] for c in lab.api("GET", "/containers/json")} == containers
