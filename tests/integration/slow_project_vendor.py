# SPDX-License-Identifier: Apache-2.0
"""A PHP project whose vendor directory has more than 100 MiB in 30,000 files, on three managers. With -s, it prints
the time of each step and the memory of the daemons."""
import contextlib
import os
import pathlib
import random
import re
import shutil
import time

import pytest

from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.managers import all_reachable, set_role
from helpers.project_folder import commit, write
from helpers.task_files import inside

NODES = (1, 2, 3)
FILES, FILES_IN_DIRECTORY = 30_000, 6
REPLICAS = 2
SLACK_MIB = 16  # the entries that the Raft log keeps for slow members, and the pages of the program
COMPOSE = """services:
  app:
    image: busybox:1
    command: sleep 100000
    stop_grace_period: 0s
    volumes: [".:/var/www/html:{mode}"]
    deploy: {{replicas: {replicas}, placement: {{constraints: [node.hostname == node2]}},
             update_config: {{monitor: 1ms}}, rollback_config: {{monitor: 1ms}}}}
"""


@pytest.fixture
def lab():
    lab = make_lab("vendor", 3, managers=3)
    yield lab
    lab.down()


def php_text(rng, size):
    """Source code that zlib compresses to about a sixth."""
    words = ["".join(rng.choices("etaoinshrdlucmp", k=rng.randint(3, 9))) for _ in range(400)]
    forms = ["    public function {}({}Interface ${}): void\n    {{\n",
             "        return $this->{}(${}, '{}');\n    }}\n\n",
             "    /**\n     * Returns the {} of the {}.\n     *\n     * @param string ${}\n     */\n",
             "        if (null === ${}) {{\n            throw new {}Exception('{}');\n        }}\n"]
    lines = [rng.choice(forms).format(*rng.choices(words, k=3)) for _ in range(size // 60)]
    return "".join(lines).encode()[:size]


def make_vendor(folder, is_text):
    """Returns the size of the files in MiB. Every 50th is large."""
    rng, total = random.Random(1), 0
    text = php_text(rng, 8 << 20)
    for i in range(FILES):
        size = rng.randint(20_000, 100_000) if i % 50 == 0 else rng.randint(200, 4_600)
        at, directory = total % (len(text) - size), i // FILES_IN_DIRECTORY
        write(folder, {f"vendor/maker{directory // 200}/package{directory // 20}/src/Component{directory}/Class{i}.php":
                       text[at:at + size] if is_text else rng.randbytes(size)})
        total += size
    return total / (1 << 20)


def files_below(folder):
    return {os.path.relpath(f"{top}/{name}", folder): pathlib.Path(top, name).read_bytes()
            for top, _, names in os.walk(folder) for name in names}


def memory_mib(lab, program, field):
    texts = [pathlib.Path(f"/proc/{lab.pid(program, node)}/status").read_text() for node in NODES]
    return [int(re.search(field + r":\s*(\d+)", text)[1]) // 1024 for text in texts]


def processor_seconds(lab):
    def of(program, node):
        fields = pathlib.Path(f"/proc/{lab.pid(program, node)}/stat").read_text().split()
        return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")
    return {"client": sum(os.times()[2:4]), "manager 1": of("swarm-manager", 1), "swarmd 2": of("swarmd", 2)}


@contextlib.contextmanager
def measured(lab, what):
    begun, before = time.monotonic(), processor_seconds(lab)
    yield
    print(f"{what}: {time.monotonic() - begun:.1f} s; CPU", ", ".join(
        f"{name} {max(seconds - before[name], 0):.1f} s" for name, seconds in processor_seconds(lab).items()))
    for program in ("swarm-manager", "swarmd"):
        now, peak = (memory_mib(lab, program, field) for field in ("VmRSS", "VmHWM"))
        print(f"  {program}: {now} MiB, peak {peak}", flush=True)


@pytest.mark.parametrize("content, mode", [("text", "ro"), ("random", "rw")])
def test_a_vendor_directory_of_100_mib_fits(lab, tmp_path, content, mode):
    def deploy(*options, **how):
        return swarm(lab, "deploy", *options, "shop", cwd=tmp_path, **how).output

    def roots():
        return [pathlib.Path(inside(task, "/var/www/html")) for task in lab.wait_running("shop_app", REPLICAS)]

    def has_one_copy():
        return max(memory_mib(lab, "swarm-manager", "VmRSS")) < idle_mib + copy_mib + SLACK_MIB

    commit(tmp_path, {"compose.yaml": COMPOSE.format(mode=mode, replicas=REPLICAS), ".gitignore": "/vendor\n",
                      "index.php": "first"})
    assert make_vendor(tmp_path, content == "text") > 100
    idle_mib = max(memory_mib(lab, "swarm-manager", "VmRSS"))
    with measured(lab, f"\n{content}, {mode}: first deploy"):
        copy_mib = float(re.findall(r"Sending files: .* of ([\d.]+)MB", deploy("--upload", "vendor"))[0]) / 1.048576
    assert files_below(roots()[-1] / "vendor") == files_below(tmp_path / "vendor")
    with measured(lab, "unchanged"):
        assert "restart service" not in deploy()
    with measured(lab, "a changed line"):
        write(tmp_path, {"index.php": "second"})
        assert "Sending files" not in deploy()
    assert [(root / "index.php").read_text() for root in roots()] == ["second"] * REPLICAS
    wait_for("one copy", has_one_copy, every=1)
    assert max(memory_mib(lab, "swarm-manager", "VmHWM")) < idle_mib + 3 * copy_mib + 2 * SLACK_MIB
    assert max(memory_mib(lab, "swarmd", "VmHWM")) < copy_mib + 80

    before = lab.api("GET", "/secrets"), lab.service("shop_app")
    (tmp_path / "vendor/large").write_bytes(bytes(30 << 20))
    assert "larger than 128 MiB" in deploy(fails=True)
    assert (lab.api("GET", "/secrets"), lab.service("shop_app")) == before
    shutil.rmtree(tmp_path / "vendor")

    with measured(lab, "a new manager"):
        set_role(lab, 3, "worker", 1)
        wait_for("the end of the manager", lambda: lab.manager_pid(3) is None)
        set_role(lab, 3, "manager", 1)
        all_reachable(lab, 1)
        assert len(swarm(lab, "backup", "-", node=3, stdin=b"").stdout) > copy_mib * (1 << 20)
    wait_for("one copy", has_one_copy, every=1)


def test_the_files_of_all_stacks_fit_into_a_backup(tmp_path):
    def deploy(name, **how):
        return swarm(lab, "deploy", name, cwd=tmp_path, **how).output

    lab = make_lab("full", 1)
    try:
        write(tmp_path, {"compose.yaml": COMPOSE.format(mode="ro", replicas=0)})
        for i in range(6):
            write(tmp_path, {"large": os.urandom(127 << 20)})
            deploy(f"s{i}")
        with open(tmp_path / "large", "ab") as f:
            f.write(b"a small change")
        deploy("s5")
        assert len(before := lab.api("GET", "/secrets")) == 7
        write(tmp_path, {"large": os.urandom(20 << 20)})
        assert "the new ones take 21 MiB, and beside the mounted files of all stacks" in deploy("last", fails=True)
        assert lab.api("GET", "/secrets") == before and len(lab.api("GET", "/services")) == 6
        assert len(swarm(lab, "backup", "-", stdin=b"").stdout) > 6 * 127 << 20
        swarm(lab, "stack", "rm", "s0")
        wait_for("room", lambda: "have room" not in deploy("last", check=False), 60, every=2)
        assert lab.service("last_app")
    finally:
        lab.down()
