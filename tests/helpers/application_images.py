# SPDX-License-Identifier: Apache-2.0
"""Substitutes for the public images of PostgreSQL, MariaDB, Redis, RabbitMQ, nginx, WordPress and Python.

They have the real programs from Debian 12's packages, and the users, volumes and stop signals of the public images.
Their entrypoints do only what a first start needs. Python comes with Django, Celery, gunicorn and psycopg2."""
import fcntl
import hashlib
import json
import pathlib
import subprocess
import tarfile
import tempfile

from helpers.debian13 import download
from helpers.own_names import TOP

RECIPE = pathlib.Path(TOP, "tests/integration/applications/images")
CACHE = pathlib.Path.home() / ".cache/swarm-applications"
PACKAGES = """bash dash coreutils findutils diffutils grep sed mawk tar gzip util-linux hostname libc-bin netbase tzdata
    procps curl gosu postgresql-15 mariadb-server redis-server sqlite3 nginx php8.2-fpm php8.2-mysql wordpress
    wordpress-theme-twentytwentythree python3-django python3-celery python3-redis python3-psycopg2 gunicorn
    rabbitmq-server""".split()
PATH = "PATH=/usr/local/bin:/usr/sbin:/usr/bin"
ENTRYPOINT = ["docker-entrypoint.sh"]
# Only /usr/local differs among the images, so it stays in each of them, as /opt/local.
SPLIT = """mkdir usr layers; tar -C layers -xf "$0" --exclude '*.json'; cd layers
for layer in *.tar; do
    mkdir tree; tar -C tree --numeric-owner -xf $layer; mkdir -p tree/opt tree/usr/local
    mv tree/usr/local tree/opt; cp -alf tree/usr ..; rm -rf tree/usr/*
    tar -C tree --numeric-owner -cf $layer .; rm -r tree
done
ln -s /opt/local ../usr/local
"""
IMAGES = {
    "postgres:15": dict(
        Entrypoint=ENTRYPOINT, Cmd=["postgres"], StopSignal="SIGINT", Volumes={"/var/lib/postgresql/data": {}},
        Env=[PATH + ":/usr/lib/postgresql/15/bin", "PGDATA=/var/lib/postgresql/data", "PG_MAJOR=15", "LANG=C.UTF-8"]),
    "mariadb:10.11": dict(
        Entrypoint=ENTRYPOINT, Cmd=["mariadbd"], Volumes={"/var/lib/mysql": {}}, Env=[PATH, "MARIADB_VERSION=10.11"]),
    "redis:7": dict(Entrypoint=ENTRYPOINT, Cmd=["redis-server"], WorkingDir="/data", Volumes={"/data": {}}, Env=[PATH]),
    # The same program. The public image of this version has no VOLUME.
    "redis:8": dict(Entrypoint=ENTRYPOINT, Cmd=["redis-server"], WorkingDir="/data", Env=[PATH]),
    "rabbitmq:3": dict(
        Entrypoint=ENTRYPOINT, Cmd=["rabbitmq-server"], Volumes={"/var/lib/rabbitmq": {}},
        Env=["PATH=/usr/lib/rabbitmq/bin:/usr/local/bin:/usr/sbin:/usr/bin", "HOME=/var/lib/rabbitmq", "LANG=C.UTF-8",
             "RABBITMQ_LOGS=-"]),
    "nginx:stable": dict(Cmd=["nginx", "-g", "daemon off;"], StopSignal="SIGQUIT", Env=[PATH]),
    "wordpress:fpm": dict(
        Entrypoint=ENTRYPOINT, Cmd=["php-fpm"], WorkingDir="/var/www/html", StopSignal="SIGQUIT",
        Volumes={"/var/www/html": {}}, Env=[PATH, "PHP_INI_SCAN_DIR=/usr/local/etc/php/conf.d"]),
    "python:3.11-slim": dict(Cmd=["python3"], Env=[PATH, "LANG=C.UTF-8"]),
}


def digest(path):
    with open(path, "rb") as file:
        return "sha256:" + hashlib.file_digest(file, "sha256").hexdigest()


def pack(work):
    """Turns the layers in this directory into images.tar."""
    root, manifest = digest(work / "root.tar"), []
    for tag, config in IMAGES.items():
        name, config_file = tag.split(":")[0], tag.replace(":", "-") + ".json"
        (work / config_file).write_text(json.dumps({
            "architecture": subprocess.getoutput("dpkg --print-architecture"), "os": "linux", "config": config,
            "rootfs": {"type": "layers", "diff_ids": [root, digest(work / f"{name}.tar")]}}))
        manifest.append({"Config": config_file, "RepoTags": [tag], "Layers": ["root.tar", f"{name}.tar"]})
    (work / "manifest.json").write_text(json.dumps(manifest))
    members = sorted([*work.glob("*.tar"), *work.glob("*.json")])
    with tarfile.open(work / "images.tar", "w") as images:
        for member in members:
            images.add(member, member.name)
    return work / "images.tar"


def archive():
    """Returns the path of a cached archive for "swarm load"."""
    recipe = [digest(path) for path in sorted(RECIPE.rglob("*")) if path.is_file()]
    path = CACHE / (hashlib.sha256(repr((PACKAGES, IMAGES, recipe)).encode()).hexdigest()[:16] + ".tar")
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(CACHE / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not path.exists():
            sources = subprocess.check_output([f"{TOP}/deploy/packaging/apt-sources", "bookworm"], text=True,
                                              timeout=60)
            with tempfile.TemporaryDirectory() as apt, tempfile.TemporaryDirectory(dir=CACHE) as work:
                packages = sorted(download(pathlib.Path(apt), PACKAGES, sources))
                subprocess.run([RECIPE / "make-layers", *packages], cwd=work, check=True, timeout=1200)
                pack(pathlib.Path(work)).rename(path)
    return path


def without_usr(folder):
    """Returns an archive of the images that has a few megabytes, and the directory that they need at /usr."""
    folder.mkdir()
    subprocess.run(["sh", "-ec", SPLIT, archive()], cwd=folder, check=True, timeout=300, umask=0o022)
    return pack(folder / "layers"), folder / "usr"
