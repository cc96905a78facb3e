# SPDX-License-Identifier: Apache-2.0
"""20 good and 20 broken releases of gunicorn, PHP-FPM and Node.js under steady requests all get the right verdict.

No service that a release changes has a health check. The test prints for how long visitors have seen errors."""
import concurrent.futures
import contextlib
import http.client
import itertools
import pathlib
import shutil
import subprocess
import threading
import time

import pytest
import yaml

from helpers import application_images, third_party
from helpers.applications import GIT, PROJECTS, TIMEOUT_S
from helpers.cli import swarm
from helpers.https_lab import Https
from helpers.image_archives import archive
from helpers.lab import make_lab
from helpers.shared_libraries import shared_libraries

pytestmark = pytest.mark.slow

SERVER = """const release = "release 1";
const server = require("http").createServer((request, response) => {
    try {
        response.end(release);
    } catch (error) {
        response.writeHead(500).end();
    }
});
server.listen(3000, process.env.HOSTNAME, () => {});
process.on("SIGTERM", () => server.close());
"""
SITE = {"services": {"web": {"image": "node:26", "command": ["/node", "/app/server.js"], "volumes": ["./app:/app:ro"],
                             "deploy": {"labels": {"swarm.route": "site.test,port=3000"}}}}}
IN_WEB = "if 'gunicorn' in __import__('sys').argv[0]: "
# A release that is only silent would get ten minutes.
DEADLINE = "compose.yaml", "swarm.route:", "swarm.update.deadline: 20s\n        swarm.route:"

# For each project: the file with the number of the release, the number of good releases, and the broken ones.
# A broken release is a list of replacements.
PLANS = {
    "shop": ("shop/urls.py", 7, {
        "import error": [("shop/urls.py", "import pathlib", IN_WEB + "import absent\nimport pathlib")],
        "exception in a view": [("shop/urls.py", "select count(*) from invoices", "select count(*) from absent")],
        "worker fails to boot": [("shop/settings.py", "INSTALLED_APPS", "MIDDLEWARE = ['absent.A']\nINSTALLED_APPS")],
        "late failure to boot": [("shop/settings.py", "import os",
                                  "import os, time\n" + IN_WEB + "time.sleep(7); raise SystemExit(3)"), DEADLINE],
        "hangs after opening its port": [("shop/settings.py", "import os",
                                          "import os, time\n" + IN_WEB + "time.sleep(600)"), DEADLINE],
        "listens on loopback": [("Dockerfile", "0.0.0.0", "127.0.0.1"), DEADLINE],
        "wrong password": [("shop/settings.py", '"]}}', '"]}}\n' + IN_WEB + 'DATABASES["default"]["PASSWORD"] = "x"')],
    }),
    "blog": ("mu-plugins/site.php", 6, {
        "syntax error behind nginx": [("mu-plugins/site.php", "<?php", "<?php }")],
        "missing function behind nginx": [("mu-plugins/site.php", "<?php", "<?php absent();")],
        "wrong password behind nginx": [("compose.yaml", "WORDPRESS_DB_PASSWORD: ", "WORDPRESS_DB_PASSWORD: x")],
        "invalid nginx.conf": [("nginx.conf", "listen 80;", "listen 80; absent;")],
        "redirection cycle in nginx": [("nginx.conf", "$uri $uri/ /index.php?$args", "/absent /")],
        "nginx has the wrong port": [("nginx.conf", ":9000", ":9001"), DEADLINE],
    }),
    "site": ("app/server.js", 7, {
        "exception in a handler": [("app/server.js", "end(release)", "end(absent)")],
        "missing module": [("app/server.js", '"http"', '"absent"')],
        "crash at the first request": [("app/server.js", "try {", "absent(); try {")],
        "blocked event loop": [("app/server.js", "() => {}", "() => { for (;;) require('child_process')"
                                ".spawnSync('/node', ['-e', 'setTimeout(() => {}, 9000)']); }"), DEADLINE],
        "listens on localhost": [("app/server.js", "process.env.HOSTNAME", '"localhost"'), DEADLINE],
        "listens on another port": [("app/server.js", "listen(3000", "listen(3001"), DEADLINE],
        "503 for ever": [("app/server.js", "response.end(release)", "response.writeHead(503).end()"), DEADLINE],
    }),
}


def replace(folder, file, old, new):
    text = (folder / file).read_text()
    assert old in text, (file, old)
    (folder / file).write_text(text.replace(old, new, 1))


def create_projects(folder):
    for name in "shop", "blog":
        shutil.copytree(PROJECTS / name, folder / name, ignore=shutil.ignore_patterns("*.override.yaml", "__pycache__"))
        variables = [line.partition("=")[0] for line in (folder / name / ".env.example").read_text().split()]
        (folder / name / ".env").write_text("".join(f"{variable}=secret\n" for variable in variables))
    text = (folder / "shop/compose.yaml").read_text()
    replace(folder, "shop/compose.yaml", text[text.index("    healthcheck:"):text.index("    deploy:")], "")
    replace(folder, "shop/shop/urls.py", 'path("about", about)', 'path("", about)')
    (folder / "site/app").mkdir(parents=True)
    (folder / "site/app/server.js").write_text(SERVER)
    (folder / "site/compose.yaml").write_text(yaml.safe_dump(SITE, indent=2))
    for name in PLANS:
        subprocess.run(f"git init -q; git add -A; {GIT} commit -qm first", shell=True, cwd=folder / name, check=True,
                       timeout=60)


def install_wordpress(https):
    form = "weblog_title=Blog&user_name=ann&admin_email=ann@example.org&admin_password=secret&admin_password2=secret"
    with contextlib.closing(https.connect("blog.test", timeout=120)) as connection:
        connection.request("POST", "/wp-admin/install.php?step=2", form,
                           {"Content-Type": "application/x-www-form-urlencoded"})
        assert b"Success!" in connection.getresponse().read()


def load_images(lab, folder):
    node = pathlib.Path(third_party.node()).resolve()
    libraries = shared_libraries(str(node))
    files = {"node": node.read_bytes(), **{path[1:]: pathlib.Path(path).read_bytes() for path in libraries}}
    path = ":".join({str(pathlib.Path(library).parent) for library in libraries})
    archive(folder / "node.tar", "node:26", {"Env": [f"LD_LIBRARY_PATH={path}"]}, files)
    for images in application_images.archive(), folder / "node.tar":
        swarm(lab, "load", "-i", images, timeout=TIMEOUT_S)


class Visitor(threading.Thread):
    """Notes the time of each request that fails."""

    def __init__(self, https, host):
        super().__init__(daemon=True)
        self.https, self.host, self.failures, self.stop = https, host, [], threading.Event()

    def get(self):
        with contextlib.closing(self.https.connect(self.host, timeout=120)) as connection:
            connection.request("GET", "/")
            return connection.getresponse().status

    def run(self):
        while not self.stop.wait(0.2):
            try:
                if self.get() < 500:
                    continue
            except (OSError, http.client.HTTPException):
                pass
            self.failures.append(time.monotonic())


def run_releases(https, folder, name):
    """Returns a row for each release: its fault or "good", whether the verdict was right, and the times of errors."""
    source, n_good, faults = PLANS[name]
    visitor, rows = Visitor(https, name + ".test"), []
    swarm(https.lab, "deploy", cwd=folder, timeout=900)
    if name == "blog":
        install_wordpress(https)
    visitor.start()
    releases = [each for pair in itertools.zip_longest(["good"] * n_good, faults) for each in pair if each]
    for number, fault in enumerate(releases, 2):
        replace(folder, source, f"release {number - 1}", f"release {number}")
        saved = {file: (folder / file).read_text() for file, _, _ in faults.get(fault, ())}
        for change in faults.get(fault, ()):
            replace(folder, *change)
        began, n_failures = time.monotonic(), len(visitor.failures)
        done = swarm(https.lab, "deploy", cwd=folder, check=False, timeout=900)
        is_right = done.returncode == 0 if fault == "good" else done.returncode == 1 and "was withdrawn" in done.output
        is_right &= visitor.get() < 500
        errors = visitor.failures[n_failures:]
        rows.append((fault, is_right, errors))
        print(f"{name}, {fault}: exit {done.returncode} after {time.monotonic() - began:.0f} s; "
              f"{len(errors)} errors in {errors[-1] - errors[0] if errors else 0:.1f} s",
              "" if is_right else "\n" + done.output, flush=True)
        for file, text in saved.items():
            (folder / file).write_text(text)
    visitor.stop.set()
    return rows


@pytest.fixture(scope="module")
def runs(tmp_path_factory, request):
    names = [item.callspec.params["name"] for item in request.session.items if item.module is request.module]
    folder = tmp_path_factory.mktemp("verdicts")
    lab = make_lab("verdicts", 2, managers=1, images=())
    try:
        https = Https(lab)
        https.enable()
        create_projects(folder)
        load_images(lab, folder)
        with concurrent.futures.ThreadPoolExecutor(len(PLANS)) as pool:
            return {name: pool.submit(run_releases, https, folder / name, name) for name in names}
    finally:
        lab.down(TIMEOUT_S)


@pytest.mark.parametrize("name", PLANS)
def test_each_release_gets_the_right_verdict(runs, name):
    rows = runs[name].result()
    assert [fault for fault, is_right, _ in rows if not is_right] == []
    # A fault behind nginx is found only once it serves.
    assert [fault for fault, _, errors in rows if errors and not fault.endswith("behind nginx")] == []
