# SPDX-License-Identifier: Apache-2.0
"""The files in stacks/ have the shapes of popular applications. Each gets exactly the warnings and problems that its
owner should act on. The tests are the steps of one scenario, which begins with all tasks on node1."""
import concurrent.futures
import json
import pathlib
import re
from collections.abc import Iterator

import pytest

from helpers.cli import swarm
from helpers.lab import Lab, wait_for
from helpers.node_folders import lab_with_folders
from helpers.steps import step
from helpers.task_files import wait_content

STACKS = {path.stem: path for path in sorted((pathlib.Path(__file__).parent / "stacks").glob("*.yml"))}

# The program of all images reads its configuration, and appends a line to each file that it is given.
RUN = r"""#!/bin/sh
cat /etc/site.conf /etc/init.sql 2>/dev/null
for file; do echo "release $RELEASE" >>$file; done
exec sleep 100000
"""
TABLE = "/var/lib/sql/data/table"
MISPLACED = "misplaced.yml.* The image declares VOLUME /var/lib/sql/data, and the mount at /var/lib/sql does not"
IMAGES = {  # the VOLUMEs, and the files that are written
    "httpd": ([], []),
    "cms": (["/var/www/html"], ["/var/www/html/config.php"]),
    "sql": (["/var/lib/sql/data"], [TABLE]),
    "cache": (["/data"], ["/data/dump"]),
    "documents": (["/data/db", "/data/configdb"], ["/data/db/collection"]),
}


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> pathlib.Path:
    return tmp_path_factory.mktemp("stacks")


@pytest.fixture(scope="module")
def lab(folder: pathlib.Path) -> Iterator[Lab]:
    with lab_with_folders("stacks", 2, folder) as lab:
        for project in folder / "1", folder / "2", folder / "own":
            for name in "upload", "database", "logs":
                (project / name).mkdir()
            for name in "site.conf", "init.sql":
                (project / name).write_text("text\n")
        (folder / "run").write_text(RUN)
        (folder / "run").chmod(0o755)
        for name, (volumes, files) in IMAGES.items():
            (folder / "Dockerfile").write_text("FROM busybox:1\nCOPY run /bin/\nSTOPSIGNAL SIGKILL\n" + "".join(
                f"VOLUME {path}\n" for path in volumes) + f"CMD {json.dumps(['run', *files])}\n")
            swarm(lab, "build", "-q", "-t", f"{name}:1", folder)
        yield lab


def deploy(lab: Lab, folder: pathlib.Path, stacks: dict[str, pathlib.Path], release: int) -> list[str]:
    """Deploys them at the same time. Returns all that the client has written to stderr."""
    def one(name: str) -> str:
        file = folder / "own" / f"{name}.yml"
        file.write_text(stacks[name].read_text())
        return swarm(lab, "stack", "deploy", "--quiet", "--wait", "--resolve-image", "never", "-c", file, name,
                     env={"RELEASE": str(release)}, timeout=90).stderr
    with concurrent.futures.ThreadPoolExecutor(len(stacks)) as pool:
        return "".join(pool.map(one, stacks)).splitlines()


def assert_exactly(lines: list[str], *patterns: str) -> None:
    """Each pattern matches one line, and there are no others."""
    unexpected = [line for line in lines if not any(re.search(pattern, line) for pattern in patterns)]
    missing = [pattern for pattern in patterns if not any(re.search(pattern, line) for line in lines)]
    assert (unexpected, missing, len(lines)) == ([], [], len(patterns))


def assert_problems(lab: Lab) -> None:
    def status() -> dict | None:
        found = json.loads(swarm(lab, "status", "--format", "json", check=False).stdout)
        is_examined = all(item["Content"] != "unknown" for item in found["Data"]["Items"])
        return found if is_examined else None
    found = wait_for("the nodes' reports", status, every=0.3)
    assert found["Problems"] + found["Pending"] == []


@step()
def test_first_deploy_warns_only_of_mistakes(lab: Lab, folder: pathlib.Path) -> None:
    assert len(STACKS) == 12
    swarm(lab, "node", "update", "--availability", "pause", "node2")
    said = deploy(lab, folder, STACKS, 1)
    swarm(lab, "node", "update", "--availability", "active", "node2")
    assert_exactly(said, "blog.yml.* publishes the port of the visualizer", MISPLACED,
                   "uploads.yml.* the replicas of service uploads_web run on one node")
    assert_problems(lab)


@step(test_first_deploy_warns_only_of_mistakes)
def test_update_keeps_all_data(lab: Lab, folder: pathlib.Path) -> None:
    assert_exactly(deploy(lab, folder, STACKS, 2), MISPLACED)
    for service, path in (("blog_db", TABLE), ("schema_db", TABLE), ("photos_db", TABLE),
                          ("photos_server", "/upload/library"), ("cloud_cron", "/var/www/html/cron.lock"),
                          ("documents_db", "/data/db/collection"), ("monitor_server", "/metrics/wal"),
                          ("cache_cache", "/data/dump"), ("misplaced_db", TABLE)):
        wait_content(lab, service, path, "release 1\nrelease 2\n")
    assert_problems(lab)


@step(test_update_keeps_all_data)
def test_same_files_as_staging_are_refused_only_for_folders_that_both_write_to(lab: Lab, folder: pathlib.Path) -> None:
    staging = {f"{name}-staging": STACKS[name] for name in ("cloud", "php", "schema")}
    assert_exactly(deploy(lab, folder, staging, 3))
    said = swarm(lab, "stack", "deploy", "--resolve-image", "never", "-c", folder / "own" / "photos.yml",
                 "photos-staging", env={"RELEASE": "3"}, fails=True).stderr
    assert sorted(re.findall(r"/(\w+) belongs to stack photos,", said)) == ["database", "upload"]
    wait_content(lab, "schema-staging_db", TABLE, "release 3\n")
    swarm(lab, "stack", "rm", *staging)


@step(test_update_keeps_all_data)
def test_drain_is_blocked_only_by_data(lab: Lab) -> None:
    said = swarm(lab, "node", "update", "--availability", "drain", "node1").stderr.splitlines()
    moved = [line for line in said if line.endswith("it is moved, which restarts its tasks")]
    # The test before may have left volumes of staging on this node.
    assert {line.split()[2] for line in moved if "-staging_" not in line} == {
        "blog_data", "blog_html", "cache_cache.data.1", "cache_data", "cloud_html", "documents_data", "misplaced_data",
        "misplaced_db.var--lib--sql--data.1", "monitor_metrics", "php_html", "schema_data", "uploads_files"}
    assert_exactly([line for line in said if line not in moved and "-staging_" not in line],
                   "folder .*/database of service photos_db is on node1: its tasks stay there",
                   "folder .*/upload of service photos_server is on node1: its tasks stay there")
