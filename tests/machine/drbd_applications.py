# SPDX-License-Identifier: Apache-2.0
"""The projects blog and shop for emulated nodes: their existing data, and visitors that remember what they wrote."""
import contextlib
import http.client
import itertools
import json
import shlex
import threading
import time
from typing import Any, Callable, Iterator, Optional

from drbd_host import LAB, wait_for
from drbd_laptop import Laptop
from helpers import application_images, applications
from helpers.inside import Netns
from machine import Failed

FORMER = f"{LAB}-former"  # the lab with the server from which the data is imported
REQUEST_ERRORS = (OSError, http.client.HTTPException, ValueError)
RARE_PROBES = {"healthcheck": {"interval": "2m", "timeout": "2m", "start_period": "10m"}}
SHORT_PAUSE_S, LONG_PAUSE_S = 0.5, 10


class Writer(threading.Thread):
    """Writes one text after the other. A request keeps a VM busy for about a second, so the pauses are usually long."""

    def __init__(self, name: str, write: Callable[[str], None]) -> None:
        super().__init__(name=name, daemon=True)
        self.write, self.pause_s, self.error = write, LONG_PAUSE_S, "none"
        self.texts: list[str] = []  # the acknowledged ones
        self.times: list[float] = []
        self.writing, self.stop = threading.Lock(), threading.Event()

    def write_existing(self) -> None:
        for number in range(3):
            self.write(f"{self.name}-old-{number}")
            self.texts.append(f"{self.name}-old-{number}")

    def run(self) -> None:
        numbers, ended = itertools.count(), 0.0
        while not self.stop.wait(SHORT_PAUSE_S):
            if time.monotonic() - ended < self.pause_s:
                continue
            text = f"{self.name}-{next(numbers)}"
            with self.writing:
                try:
                    self.write(text)
                    self.texts.append(text)
                    self.times.append(time.monotonic())
                except REQUEST_ERRORS as e:
                    self.error = f"{time.strftime('%X')} {e!r:.1000}"
            ended = time.monotonic()

    def wait_writes(self, count: int = 2) -> None:
        """The first reply may be on its way already."""
        def written() -> bool:
            if len(self.texts) < before + count:
                raise Failed(f"got {len(self.texts) - before}; the last error: {self.error}")
            return True

        before = len(self.texts)
        with self.often():
            wait_for(f"{count} acknowledged {self.name}", written, 480)

    @contextlib.contextmanager
    def often(self) -> Iterator[None]:
        usual, self.pause_s = self.pause_s, SHORT_PAUSE_S
        try:
            yield
        finally:
            self.pause_s = usual

    def longest_wait(self, since: float) -> float:
        times = [since, *(at for at in self.times if at > since)]
        return max(later - earlier for earlier, later in itertools.pairwise(times))


class Data:
    """What a writer's requests leave in one place. Without sync(), the program syncs it before it acknowledges."""

    def __init__(self, name: str, writer: Writer, stored: Callable[[], list[str]],
                 sync: Optional[Callable[[], object]] = None) -> None:
        self.name, self.writer, self.stored, self.sync = name, writer, stored, sync
        self.required: set[str] = set()
        self._seen = 0

    def require_acknowledged(self) -> None:
        count = len(self.writer.texts)
        if self.sync:
            self.sync()
        self.required.update(self.writer.texts[self._seen:count])
        self._seen = count

    def ignore_since_required(self) -> None:
        self._seen = len(self.writer.texts)

    def check(self) -> None:
        if not self.sync:
            self.require_acknowledged()
        # A job is in neither the queue nor the database while the worker has it.
        wait_for(f"all {self.name}", self._is_complete, 120 if self.name == "jobs" else 30, 5)
        print(f"{time.strftime('%X')} all {len(self.required)} {self.name} are there", flush=True)

    def _is_complete(self) -> bool:
        if lost := self.required - set(self.stored()):
            raise Failed(f"{len(lost)} of {len(self.required)} are missing: {sorted(lost)[:20]}")
        return True


class Project(applications.Application):
    """The first of `volumes` has the database, and the first of `writers` and of `data` its rows."""
    timeout_s = 90
    imports: str  # the options for the first deploy
    volumes: tuple[str, ...]
    overrides: dict[str, dict[str, Any]]  # by service
    writers: list[Writer]
    data: list[Data]
    machines: Laptop

    def prepare_files(self) -> None:
        common = {"volumes": ["/files/usr:/usr:ro"], "deploy": {"placement": {"constraints": ["node.role==worker"]}}}
        services = {name: common | keys for name, keys in self.overrides.items()}
        (self.folder / "emulated.yaml").write_text(json.dumps({"services": services}))
        self.command = "swarm deploy --wait-timeout 15m -f compose.yaml -f emulated.yaml"

    def make_existing_data(self) -> None:
        """Runs the project with Compose on the former server, and leaves what `imports` names."""
        raise NotImplementedError

    def sh(self, script: str, status: int = 0) -> str:
        assert status == 0
        return self.machines.show(f"cd {self.name}; {script}")

    def inside(self, service: str, script: str) -> list[str]:
        command = f"swarm service exec -T {self.name}_{service} sh -ec {shlex.quote(script)}"
        return self.machines.client(command).splitlines()

    def local_network(self) -> Netns:
        return Netns(name=f"swl-{FORMER}-1")

    def check_release(self) -> None:
        def answers() -> bool:
            try:
                about = self.about()
            except REQUEST_ERRORS as e:
                about = repr(e)
            if about != {"release": f"release {self.release}", **self.facts}:
                raise Failed(about)
            return True
        wait_for(f"release {self.release} of {self.name}", answers, 300, 2)


class Blog(Project, applications.Blog):
    """MariaDB syncs each commit. PHP never syncs an upload, so the file system is synced for it."""
    imports = "--import ./data/db --import wordpress=../wordpress.tar"
    volumes = ("blog.data--db", "blog_wordpress")
    overrides = {"nginx": {}, "wordpress": {}, "db": RARE_PROBES}
    # An application password lets a client upload. The site has no use for the editor's scripts, half of the volume.
    PREPARE = """require "wp-load.php";
        foreach (["siteurl", "home"] as $option) update_option($option, "https://blog.test");
        exec("rm -r wp-admin/js wp-admin/css; find wp-includes/js -name '*.js' -size +20k -delete");
        [$password] = WP_Application_Passwords::create_new_application_password(1, ["name" => "uploads"]);
        echo base64_encode("ann:$password");"""

    def __init__(self, laptop: Laptop) -> None:
        super().__init__(laptop)
        self.local, self.login = True, ""
        comments, uploads = self.writers = [Writer("comments", lambda text: self.post(text, local=self.local)),
                                            Writer("uploads", self.upload)]
        self.data = [
            Data("comments", comments, lambda: self.query("select comment_content from wp_comments")),
            Data("uploads", uploads, lambda: self.inside("wordpress", "grep -rah ^ wp-content/uploads"),
                 lambda: self.inside("wordpress", "sync --file-system wp-content/uploads"))]

    def upload(self, text: str) -> None:
        headers = {"Authorization": f"Basic {self.login}", "X-Forwarded-Proto": "https", "Content-Type": "text/plain",
                   "Content-Disposition": f"attachment; filename={text}.txt"}
        self.expect(201, "/?rest_route=/wp/v2/media", f"{text}\n", headers=headers, local=self.local)

    def make_existing_data(self) -> None:
        self.sh("swarm compose up -d --wait; grep -v SLEEP dump/site.sql | "
                "swarm compose exec -T db sh -c 'MYSQL_PWD=$MARIADB_PASSWORD mariadb -u blog blog'")
        self.set_up(local=True)
        self.login = self.machines.client(
            f"cd blog; swarm compose exec -T -u www-data wordpress php -r {shlex.quote(self.PREPARE)}")
        for writer in self.writers:
            writer.write_existing()
        self.sh("swarm compose down; swarm volume export -o ../wordpress.tar blog_wordpress")
        self.local = False


class Shop(Project, applications.Shop):
    """PostgreSQL syncs each commit. Redis syncs the queue of jobs once a second, after it has acknowledged them."""
    imports = "--import pgdata=../pgdata.tar --import queue=../queue.tar"
    volumes = ("shop_pgdata", "shop_queue")
    overrides = {"web": {**RARE_PROBES, "environment": {"GUNICORN_CMD_ARGS": "--timeout 0"}}, "worker": {},
                 "migrate": {}, "db": RARE_PROBES, "redis": RARE_PROBES}
    # The other databases have three quarters of the files, each of which a recovery would sync.
    PREPARE = """update pg_database set datistemplate = false;
        drop database template0; drop database template1; drop database postgres;"""

    def __init__(self, laptop: Laptop) -> None:
        super().__init__(laptop)
        self.local = True
        orders, = self.writers = [Writer("orders", lambda text: self.post(text, local=self.local))]
        self.data = [Data("orders", orders, lambda: self.query("select text from shop_order")),
                     Data("jobs", orders, self.queued_or_confirmed, self.wait_redis_synced)]

    def redis(self, command: str) -> list[str]:
        return self.inside("redis", f"REDISCLI_AUTH={self.env['REDIS_PASSWORD']} redis-cli {command}")

    def queued_or_confirmed(self) -> list[str]:
        jobs = [json.loads(line) for line in self.redis("lrange celery 0 -1") if line]
        queued = [job["headers"]["argsrepr"].strip("(,)") for job in jobs]
        return self.query(f"select text from shop_order where confirmed or id = any('{{{','.join(queued)}}}')")

    def wait_redis_synced(self) -> None:
        """The first reply shows that the jobs are in the file. Its next fsync() begins within a second."""
        def idle() -> bool:
            info = self.redis("info persistence")
            if not {"aof_buffer_length:0", "aof_pending_bio_fsync:0", "aof_last_write_status:ok"} <= set(info):
                raise Failed(" ".join(info))
            return True

        wait_for("Redis to write its file", idle, 60, 1)
        time.sleep(2)
        wait_for("Redis to sync its file", idle, 60, 1)

    def make_existing_data(self) -> None:
        """No worker runs, so the jobs are imported with the queue."""
        self.sh("swarm compose up -d --build --quiet-build --wait web; "
                f"{{ grep -v pg_sleep dump/site.sql; echo {shlex.quote(self.PREPARE)}; }} | "
                "swarm compose exec -T db psql -q -U shop -v ON_ERROR_STOP=1")
        self.writers[0].write_existing()
        self.sh("swarm compose down -t 3; for v in pgdata queue; do swarm volume export -o ../$v.tar shop_$v; done")
        self.local = False


def make_projects(laptop: Laptop) -> list[Project]:
    """Makes their existing data in a lab of its own, on this machine and with the whole images."""
    laptop.use(FORMER)
    try:
        laptop.lab.up(1, join=False)
        laptop.client(f"swarm load -i {application_images.archive()}")
        projects = [Blog(laptop), Shop(laptop)]
        for project in projects:
            project.make_existing_data()
        return projects
    except REQUEST_ERRORS as e:
        raise Failed(f"the former server: {e!r}") from e
    finally:
        laptop.lab.down()
        laptop.use(LAB)
