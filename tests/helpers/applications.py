# SPDX-License-Identifier: Apache-2.0
"""The projects in tests/integration/applications, as their developer uses them on a laptop.

An Application remembers what was written to it, so check() can be called after any event."""
import contextlib
import http.client
import json
import pathlib
import re
import secrets
import shlex
import shutil
import sqlite3
import urllib.parse

from helpers import application_images
from helpers.cli import swarm
from helpers.empty_machines import built_version, make_package
from helpers.https_lab import Https, Response
from helpers.inside import Netns
from helpers.lab import wait_for
from helpers.own_names import TOP

PROJECTS = pathlib.Path(TOP, "tests/integration/applications")
TIMEOUT_S = 300
DUMP_TABLES = 6
DUMP_ROWS = 1000  # in each table
GIT = "git -c user.name=ann -c user.email=ann@example.org"
LOCAL = "swarm --context default"


def set_up_cluster(machines):
    """Joins all machines but the laptop into a cluster with HTTPS. The laptop gets its own swarmd for local runs."""
    lab, nodes = machines.lab, range(1, machines.laptop)
    lab.sock = machines.socket
    package = make_package(machines.share / "current", built_version())
    machines.trust(*nodes)
    machines.client("cd /mnt/share/current; swarm init --without drbd " + " ".join(f"ann@{lab.ip(i)}" for i in nodes))
    machines.client(f"swarm https enable; dpkg -i /mnt/share/current/{package.name}")
    for node in 1, machines.laptop:  # the other nodes fetch the images from the first
        swarm(lab, "load", "-i", application_images.archive(), node=node, timeout=TIMEOUT_S)


class Application:
    """A Git repository in the laptop's home directory, and the stack that is deployed from it.

    A subclass implements post(), read() and about() with requests, and query() and check_rows() with SQL."""
    name: str  # of the directory and the stack; the route is NAME.test
    source: str  # the file that has the number of the release
    crash: tuple[str, str]  # a file, and a first line for it with which a server exits at its start
    local_port: int  # of a local run
    facts: dict  # what about() returns besides the release
    command = "swarm deploy"
    database_ports = ()
    timeout_s = 60  # of a request, and of eventually()

    def __init__(self, machines):
        self.machines, self.lab, self.https = machines, machines.lab, Https(machines.lab)
        self.nodes = range(1, machines.laptop)  # those that must answer
        self.folder = machines.home() / self.name
        self.release, self.written, self.passwords, self.outputs = 1, [], [], []
        shutil.copytree(PROJECTS / self.name, self.folder, ignore=shutil.ignore_patterns("__pycache__"))
        self.env = {}
        self.set_passwords(*re.findall(r"\w+", (self.folder / ".env.example").read_text()))
        self.prepare_files()
        self.sh("git init -q")
        self.commit()

    def prepare_files(self):
        """Adds the project's binary files before the first commit."""

    def set_up(self, local=False):
        """What the owner does in a browser after the first start."""

    # ---- on the laptop ----

    def sh(self, script, status=0):
        """Runs a script in the project's directory. pytest shows the whole session if a test fails."""
        self.outputs.append(self.machines.client(f"cd {self.name}; {script}", status))
        print(f"$ {script}\n{self.outputs[-1]}")
        return self.outputs[-1]

    def commit(self):
        self.sh(f"git add -A; {GIT} commit -qm change")

    def set_passwords(self, *variables):
        for variable in variables:
            self.env[variable] = secrets.token_hex(12)
            self.passwords.append(self.env[variable])
        (self.folder / ".env").write_text("".join(f"{name}={value}\n" for name, value in self.env.items()))

    def change_source(self):
        """check() expects the new release from here on."""
        self.sh(f"sed -i 's/release {self.release}/release {self.release + 1}/' {self.source}")
        self.release += 1

    def deploy(self, *options):
        return self.sh(" ".join([self.command, *options]))

    def run_locally(self, *texts):
        """Starts the project with Compose on the laptop, writes these texts to it and stops it."""
        try:
            self.sh(f"{LOCAL} compose up -d --build --wait")
            self.set_up(local=True)
            for text in texts:
                self.post(text, local=True)
            self.eventually(lambda: self.read(local=True)[-len(texts):], list(texts))
        finally:
            self.sh(f"{LOCAL} compose down")

    # ---- as a visitor ----

    def local_network(self):
        return Netns(name=f"swl-{self.lab.name}-{self.machines.laptop}")

    def request(self, path, form=None, node=1, local=False, headers=None):
        """Through the route on a node, from a host outside the cluster; or to the local run. form may be a text."""
        if local:
            connection = http.client.HTTPConnection("localhost", self.local_port, timeout=self.timeout_s)
            with self.local_network():
                connection.connect()
        else:
            connection = self.https.connect(f"{self.name}.test", node, timeout=self.timeout_s)
        with contextlib.closing(connection):
            connection.request("POST" if form else "GET", path,
                               urllib.parse.urlencode(form) if isinstance(form, dict) else form,
                               headers or {"Content-Type": "application/x-www-form-urlencoded"})
            r = connection.getresponse()
            return Response(r.status, r.headers, r.read().decode(errors="replace"))

    def expect(self, status, path, form=None, **where):
        r = self.request(path, form, **where)
        if r.status != status:
            raise http.client.HTTPException(path, r.status, r.text[-1000:])
        return r

    def get_json(self, path, **where):
        return json.loads(self.expect(200, path, **where).text)

    def eventually(self, get, expected):
        def check():
            if (got := get()) != expected:
                raise http.client.HTTPException(got)
            return True
        wait_for(f"{expected!r} from {self.name}", check, self.timeout_s, every=0.2)

    def write(self, *texts):
        for text in texts:
            self.post(text)
            self.written.append(text)

    def check(self):
        """Each node answers with the current release and all that was written, and the database has those rows."""
        for node in self.nodes:
            self.eventually(lambda: self.read(node=node), self.written)
            self.eventually(lambda: self.about(node=node), {"release": f"release {self.release}", **self.facts})
        self.check_rows()

    def inside(self, service, script):
        """The lines that a script prints in a service's container."""
        return self.sh(f"swarm service exec -T {self.name}_{service} sh -ec {shlex.quote(script)}").splitlines()

    def check_dump(self):
        tables = re.findall(r"CREATE TABLE (\w+)", (self.folder / "dump/site.sql").read_text())
        counts = self.query(" union all ".join(f"select count(*) from {table}" for table in tables))
        assert counts == [str(DUMP_ROWS)] * DUMP_TABLES


class Blog(Application):
    """WordPress with MariaDB and nginx. A text is a comment."""
    name, source, local_port = "blog", "mu-plugins/site.php", 8001
    crash = "nginx.conf", "no_such_directive;"
    command = "swarm deploy -f compose.yaml"
    database_ports = (3306,)
    facts = {"invoices": DUMP_ROWS}

    def set_up(self, local=False):
        self.eventually(lambda: self.request("/wp-admin/install.php", local=local).status, 200)
        password = secrets.token_hex(12)
        form = {"weblog_title": "Travels", "user_name": "ann", "admin_email": "ann@example.org",
                "admin_password": password, "admin_password2": password}
        assert "Success!" in self.expect(200, "/wp-admin/install.php?step=2", form, local=local).text

    def post(self, text, **where):
        form = {"comment_post_ID": 1, "author": "Bob", "email": "bob@example.org", "comment": text}
        self.expect(302, "/wp-comments-post.php", form, **where)

    def read(self, **where):
        comments = self.get_json("/?rest_route=/wp/v2/comments&per_page=100&orderby=id&order=asc", **where)
        return [re.sub("</?p>|\n", "", c["content"]["rendered"]) for c in comments if c["author_name"] == "Bob"]

    def about(self, **where):
        assert "<title>Travels" in self.expect(200, "/", **where).text
        return self.get_json("/?rest_route=/site/about", **where)

    def query(self, sql):
        return self.inside("db", f"MYSQL_PWD=$MARIADB_PASSWORD mariadb -u blog -N -e {shlex.quote(sql)} blog")

    def check_rows(self):
        assert self.query(
            "select comment_content from wp_comments where comment_author = 'Bob' order by comment_ID") == self.written
        self.check_dump()


class Shop(Application):
    """Django with PostgreSQL, Redis, a Celery worker and a migration. A text is an order that the worker confirms."""
    name, source, local_port = "shop", "shop/urls.py", 8002
    crash = "shop/__init__.py", "assert 'migrate' in __import__('sys').argv, 'broken release'"
    command = "swarm deploy -f compose.yaml"
    database_ports = (5432, 6379)
    facts = {"invoices": DUMP_ROWS, "debug": False}

    def post(self, text, **where):
        self.expect(200, "/orders", {"text": text}, **where)

    def read(self, **where):
        return self.get_json("/orders", **where)

    def about(self, **where):
        return self.get_json("/about", **where)

    def query(self, sql):
        return self.inside("db", f"psql -U shop -At -c {shlex.quote(sql)}")

    def check_rows(self):
        assert self.query("select text, confirmed from shop_order order by id") == [f"{t}|t" for t in self.written]
        assert self.query("select name from django_migrations order by id") == sorted(
            path.stem for path in self.folder.glob("shop/migrations/0*.py"))
        self.check_dump()


class Notes(Application):
    """A server with SQLite in WAL mode. Git tracks the database, which is in a mounted directory."""
    name, source, local_port = "notes", "app.py", 8003
    crash = "app.py", "raise SystemExit('broken release')"
    facts = {}

    def prepare_files(self):
        path = self.machines.share / "db.sqlite3"  # SQLite would resolve the link /proc/PID/root in self.folder
        with contextlib.closing(sqlite3.connect(path)) as db:
            db.executescript((self.folder / "schema.sql").read_text())
        (self.folder / "data").mkdir()
        shutil.move(path, self.folder / "data")

    def post(self, text, **where):
        self.expect(200, "/notes", {"text": text, "token": self.env["API_TOKEN"]}, **where)

    def read(self, **where):
        return self.get_json("/notes", **where)

    def about(self, **where):
        return self.get_json("/about", **where)

    def query(self, sql):
        return self.inside("app", f"sqlite3 data/db.sqlite3 {shlex.quote(sql)}")

    def check_rows(self):
        assert self.query("pragma journal_mode; pragma integrity_check") == ["wal", "ok"]
        assert self.query("select text from notes order by id") == self.written
