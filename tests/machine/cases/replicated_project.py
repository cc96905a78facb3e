# SPDX-License-Identifier: Apache-2.0
"""swarm deploy --replicate, for a project with a declared volume, folders, a mounted file, an image's volume and a
migration. The scenarios share one cluster, and SWARM_SCENARIOS selects some."""
import json
import os
import subprocess

import files
from drbd_cluster import Options, cluster, run_scenarios
from drbd_host import attempt, host, wait_for

COMPOSE = """
services:
  app:
    build: .
    command: httpd -f -p 80 -h /site
    stop_signal: SIGKILL
    deploy: &quick {update_config: {monitor: 1ms}, rollback_config: {monitor: 1ms}}
    depends_on: {migrate: {condition: service_completed_successfully}}
    volumes: [db:/db, ./site:/site, ./uploads:/uploads, ./app.db:/app.db]
  migrate:
    build: .
    command: sh -c "echo run >>/db/migrations"
    deploy: *quick
    volumes: [db:/db]
volumes:
  db: {}
"""
PLACES = ("/db/rows", "/site/cache", "/uploads/photo", "/app.db", "/queue/jobs")
SURVIVES = "survives the loss of one machine"


class Project:
    def __init__(self, c, name):
        self.c, self.name, self.folder = c, name, f"{c.machines.folder}/{name}"
        self.volumes = [name + suffix for suffix in ("_db", ".site", ".uploads", ".app.db", "_app.queue.1")]
        os.makedirs(f"{self.folder}/site")
        for path, text in (("compose.yaml", COMPOSE), ("Dockerfile", "FROM web:1\nVOLUME /queue\n"),
                           ("site/index.html", "one\n"), ("app.db", "")):
            self.put(path, text)
        host("git", "-C", self.folder, "init", "-q")
        host("git", "-C", self.folder, "add", ".")

    def put(self, path, text):
        os.makedirs(os.path.dirname(f"{self.folder}/{path}"), exist_ok=True)
        with open(f"{self.folder}/{path}", "w") as f:
            f.write(text)

    def command(self, *args):
        return ["env", "-C", self.folder, *self.c.command(*args)]

    def run(self, *args, status=0):
        done = attempt(*self.command(*args), seconds=400)
        print(f"$ swarm {' '.join(args)}\n{done.stdout}{done.stderr}", flush=True)
        assert done.returncode == status, done.returncode
        return done.stdout + done.stderr

    def sh(self, script):
        return wait_for(script, lambda: [self.c.swarm("service", "exec", f"{self.name}_app", "sh", "-c", script)])[0]

    def write(self, word, places=PLACES):
        self.sh("; ".join(f"echo {word} >>{place}" for place in places) + "; sync")

    def check(self, *words):
        assert self.sh(f"cat {' '.join(PLACES)}").split() == list(words) * len(PLACES)

    def tasks(self, service="app"):
        return set(self.c.swarm("service", "ps", "-q", f"{self.name}_{service}").split())

    def replicated(self):
        return {name for name in self.c.swarm("volume", "ls", "-q", "-f", "driver=replicated").split()
                if name.startswith(self.name)}

    def wait_protected(self):
        """Returns the primary and the standby, which are the same for all volumes."""
        pair, = {self.c.wait_state(volume) for volume in self.volumes}
        wait_for("the verdict", lambda: f"{self.name} {SURVIVES}" in self.c.attempt("status")[1])
        return pair

    def home(self):
        name = self.c.swarm("service", "ps", "-f", "desired-state=running", "--format", "{{.Node}}", f"{self.name}_app")
        return next((node for node in self.c.nodes if node.name == name), None)

    def with_local_data(self):
        assert "Next: swarm deploy --replicate" in self.run("deploy")
        self.write("old")
        wait_for("the homes", lambda: len(self.run("deploy", "--replicate", "--dry-run").split("becomes replicated"))
                 == len(self.volumes) + 1, interval=2)

    def start_conversion(self):
        """Returns the client, once the files are being copied."""
        self.sh("dd if=/dev/urandom of=/db/large bs=1M count=24; md5sum /db/large >/db/sum; sync")
        client = subprocess.Popen(self.command("deploy", "--replicate"), stdout=subprocess.DEVNULL)
        self.c.wait_volume(self.volumes[0], "is being filled", lambda v: v["State"] == "creating")
        return client


def first_deploy(p):
    """What is known to be data needs no stop, and the rest is converted when it is written."""
    assert SURVIVES in p.run("deploy", "--replicate")
    assert p.replicated() == {f"{p.name}_db", f"{p.name}.uploads"} and len(p.tasks()) == 1
    p.write("a")
    primary, standby = p.wait_protected()
    p.check("a")
    assert p.sh("cat /db/migrations") == "run"
    assert p.c.get(f"/stacks/{p.name}")["Modified"] == []

    tasks = p.tasks()
    output = p.run("deploy")
    assert "No changes" in output and "survive" not in output and p.tasks() == tasks
    assert len(p.c.get(f"/stacks/{p.name}")["Revisions"]) == 1
    assert "--replicate=false" in p.run("volume", "convert", p.volumes[0], "local", status=1)

    p.put("site/index.html", "two\n")
    p.run("deploy")
    assert p.sh("cat /site/index.html") == "two"
    p.write("b")
    primary.cut_power()
    wait_for("the failover", lambda: p.home() is standby)
    p.check("a", "b")
    p.run("rollback")
    assert p.sh("cat /site/index.html") == "one"
    assert "does not survive" in p.run("deploy")
    assert p.sh("cat /site/index.html") == "two"
    p.c.boot()
    assert p.wait_protected() == (standby, primary)

    p.run("stack", "rm", p.name)
    assert SURVIVES in p.run("deploy")
    p.check("a", "b")


def existing_data(p):
    """One stop converts all volumes, also without the client, and a rollback does not undo that."""
    p.with_local_data()
    assert f"service {p.name}_app stops" in p.run("deploy", "--replicate", "--dry-run") and not p.replicated()
    tasks = p.tasks()
    client = p.start_conversion()
    client.kill()
    client.wait()
    p.wait_protected()
    p.check("old")
    p.sh("md5sum -c /db/sum")
    assert len(p.tasks() - tasks) == 1
    assert p.sh("cat /db/migrations").split() == ["run", "run"]  # one for each deploy

    p.put("site/index.html", "two\n")
    p.run("deploy")
    p.run("rollback")
    p.write("new")
    assert p.replicated() == set(p.volumes)
    assert "does not survive" in p.run("deploy", "--replicate=false")
    assert not p.replicated()
    p.check("old", "new")
    assert "Replicate" not in p.c.get(f"/stacks/{p.name}")


def imports(p):
    p.put("compose.yaml", COMPOSE.replace("db: {}", "db: {driver: replicated}"))
    for path in "old/rows", "uploads/photo", "app.db":
        p.put(path, "old\n")
    assert SURVIVES in p.run("deploy", "--replicate", "--import=db=old", "--import=./uploads", "--import=./app.db")
    assert p.sh("cat /db/rows /uploads/photo /app.db").split() == ["old"] * 3 and len(p.tasks()) == 1
    p.run("deploy", "--replicate=false")
    assert p.replicated() == {f"{p.name}_db"}
    assert p.sh("cat /db/rows /uploads/photo /app.db").split() == ["old"] * 3


def refresh(p):
    """--data-from fills replicated volumes, and later replaces their files on both nodes."""
    source = Project(p.c, "source")
    try:
        source.with_local_data()
        assert SURVIVES in p.run("deploy", "--replicate", "--data-from", source.name)
        p.check("old")
        p.write("replaced")
        source.write("new")
        assert "not survive" not in p.run("deploy", "--yes", "--data-from", source.name)
        p.wait_protected()
        p.check("old", "new")
        source.check("old", "new")
        p.wait_protected()
        p.c.compare_copies(p.volumes[0])
    finally:
        source.run("stack", "rm", "--volumes", "--force", source.name)


def worker_without_a_port(p):
    """It could be a database that is loading a dump, so only the user's command stops it."""
    p.put("compose.yaml", COMPOSE.replace("httpd -f -p 80 -h /site", "sleep 9999"))
    p.run("deploy")
    p.write("old", ("/db/rows", "/queue/jobs"))
    tasks = p.tasks()
    output = p.run("deploy", "--replicate", status=1)
    assert "listens on no TCP port" in output and p.tasks() == tasks
    for volume in p.volumes[0], p.volumes[-1]:
        p.run("volume", "convert", volume, "replicated")
    assert SURVIVES in p.run("deploy", "--replicate")
    assert p.sh("cat /db/rows /queue/jobs").split() == ["old"] * 2


def full_disk(p):
    """The dry run refuses a disk that is full. If it fills up later, the conversion is canceled once."""
    p.with_local_data()
    home = p.home()
    fill = "fallocate -l $(($(df --output=avail /var/lib/swarm | tail -1) - 40000))K /var/lib/swarm/fill"
    # The first images may be reserved before the disk is full. For this file, one is then created again, and larger.
    home.sh(f"fallocate -l 128M /var/lib/swarm/volumes/{p.volumes[0]}/_data/large")
    try:
        home.sh(fill)
        wait_for("the refusal", lambda: "MiB of free disk space" in attempt(
            *p.command("deploy", "--replicate", "--dry-run")).stderr, interval=2)
        home.sh("rm /var/lib/swarm/fill")
        wait_for("the space", lambda: attempt(*p.command("deploy", "--replicate", "--dry-run")).returncode == 0)
        # The node reports its space every ten seconds, so this fills the disk once the images are being created.
        home.sh(f"systemd-run sh -c 'until ls /var/lib/swarm/replicated/*/name; do sleep 0.1; done; {fill}'"
                .replace("$", "$$"))
        assert "Its data is unchanged" in p.run("deploy", "--replicate", status=1)
        p.check("old")
        tasks = p.tasks()
        assert "does not survive" in p.run("deploy") and p.tasks() <= tasks
    finally:
        home.sh("rm -f /var/lib/swarm/fill")
    wait_for("the space", lambda: attempt(*p.command("deploy", "--replicate", "--dry-run")).returncode == 0)
    assert SURVIVES in p.run("deploy", "--replicate")
    p.check("old")


def power_cut(p):
    p.with_local_data()
    home = p.home()
    client = p.start_conversion()
    home.cut_power()
    assert client.wait(300) == 1
    p.c.boot()
    p.c.wait_ready()
    p.check("old")
    assert SURVIVES in p.run("deploy", "--replicate")
    p.check("old")
    p.sh("md5sum -c /db/sum")


def case(machines):
    def play(scenario):
        p = Project(c, scenario.__name__.replace("_", ""))
        c.volumes = set()
        try:
            scenario(p)
        except Exception:
            print(json.dumps(c.get(f"/stacks/{p.name}/replication")), c.report())
            raise
        finally:
            c.boot()
            c.wait_ready()
            p.run("stack", "rm", "--volumes", "--force", p.name)
        assert not p.replicated()

    with cluster(machines, Options(restored=True)) as c:
        files.image(f"{machines.folder}/web.tar", "web:1", "/bin/busybox", "amd64")
        c.swarm("load", "-i", f"{machines.folder}/web.tar")
        scenarios = first_deploy, existing_data, imports, refresh, worker_without_a_port, full_disk, power_cut
        run_scenarios({s.__name__: s for s in scenarios}, play)
