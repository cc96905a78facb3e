# SPDX-License-Identifier: Apache-2.0
"""The Compose file of the project whose releases are judged, and the program of its containers."""
import dataclasses
import json
from dataclasses import dataclass
from typing import Any

# tests/sim/system/driven/program.c does the same with these variables. A restart keeps /tmp.
PROGRAM = """
[ -z "$WRITES" ] || echo $RELEASE >/srv/data/format
trap 'sleep ${JOB_S:-0}; exit 0' TERM
echo >>/tmp/starts
if [ -n "$EXIT_S" ] && [ $(wc -l </tmp/starts) -le ${EXITS:-99999} ]; then sleep $EXIT_S; exit ${STATUS:-1}; fi
sleep ${START_S:-0} & wait $!
rm -f /tmp/starting
[ -z "$LISTEN" ] || httpd -p $LISTEN
while :; do sleep 1000 & wait $!; done
"""
POLICIES: tuple[dict[str, Any], ...] = (
    {"restart": "no"}, {"restart": "on-failure"}, {"deploy": {"restart_policy": {"condition": "on-failure"}}},
    {"deploy": {"restart_policy": {"condition": "none"}}})


@dataclass(frozen=True)
class Shape:
    """What stays the same through the releases of one history."""
    port: int
    replicas: int  # of web
    shares_uploads: bool  # web and worker
    is_step: bool  # web waits for migrate
    policy: dict[str, Any]  # of migrate, unless it is a step
    export_crashes: bool


@dataclass(frozen=True)
class Service:
    release: int
    variables: dict[str, Any] = dataclasses.field(default_factory=dict)
    keys: dict[str, Any] = dataclasses.field(default_factory=dict)  # further ones of the file

    def having(self, **variables: object) -> "Service":
        return dataclasses.replace(self, variables={**self.variables, **variables})

    def stating(self, **keys: object) -> "Service":
        return dataclasses.replace(self, keys=merge(self.keys, keys))


Release = dict[str, Service]


def merge(a: dict[str, Any], b: dict[str, Any]) -> dict[str, Any]:
    return {**a, **{k: merge(a[k], v) if isinstance(a.get(k), dict) else v for k, v in b.items()}}


def service_file(shape: Shape, name: str, s: Service) -> dict[str, Any]:
    keys: dict[str, Any] = {
        "image": "db:3", "init": True, "command": ["sh", "-c", "touch /tmp/starting" + PROGRAM.replace("$", "$$")],
        "stop_grace_period": "30m" if name == "worker" else "1s", "environment": {"RELEASE": s.release, **s.variables}}
    if name in ("web", "worker") and shape.shares_uploads:
        keys |= {"image": f"db:{1 + s.release % 2}", "volumes": ["uploads:/srv/data"],
                 "deploy": {"labels": {"swarm.own-image": "true"}}}
    if name == "web":
        needs = {"db": {"condition": "service_started"}}
        if shape.is_step:
            needs["migrate"] = {"condition": "service_completed_successfully"}
        keys = merge(keys, {"ports": [f"{shape.port}:80"], "depends_on": needs, "deploy": {"replicas": shape.replicas}})
    elif name == "worker":
        keys = merge(keys, {"deploy": {"replicas": 1}})
    elif name == "db":
        keys["volumes"] = ["data:/srv/data"]
    elif name == "migrate" and not shape.is_step:
        keys = merge(keys, shape.policy)
    return merge(keys, s.keys)


def compose_file(shape: Shape, release: Release) -> str:
    return json.dumps({"services": {name: service_file(shape, name, s) for name, s in release.items()},
                       "volumes": {"data": {}, **({"uploads": {}} if shape.shares_uploads else {})}}, indent=1)
