# SPDX-License-Identifier: Apache-2.0
"""Installs the package, creates a swarm, deploys a stack with the Docker CLI and fetches the visualizer."""
QUICK = True
STACK = """version: "3.8"
services:
  web:
    image: web:1
    ports: ["8081:80"]
    deploy: {replicas: 2}
"""


def case(machines):
    m = machines.node()
    assert m.sh("systemctl is-active swarmd; systemctl is-enabled swarmd") == "active\nenabled"
    m.sh(f"cat >stack.yml <<'END'\n{STACK}\nEND\ndocker stack deploy -c stack.yml first")
    assert m.answers(8081) == "hello\n"
    m.until("docker service ls --format '{{.Name}} {{.Replicas}}' | grep -x 'first_web 2/2'")
    assert "<html" in m.sh("curl -sS http://127.0.0.1:8080/").lower()
    # The unit allows them to lock their keys in memory. swarmd unlocks it during the heap trim after a task starts.
    for program in ("swarmd", "swarm-manager"):
        m.until(f"grep -E '^VmLck:[[:space:]]+[0-9]{{5,}} kB' /proc/$(pgrep -ox {program})/status", 10)
    # The unit protects swarmd from the OOM killer. No process of a container may inherit that.
    assert m.sh("cat /proc/$(pgrep -ox swarmd)/oom_score_adj") == "-500"
    assert m.sh("docker exec $(docker ps -lq) cat /proc/1/oom_score_adj /proc/self/oom_score_adj") == "0\n0"
    m.sh("docker stack rm first")
    m.sh("useradd -G swarm-users ann && su ann -c 'docker node ls'")
