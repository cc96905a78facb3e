# SPDX-License-Identifier: Apache-2.0
"""Follows deploy/docs/postgresql.md with the tutorial's project, and PostgreSQL 17 and 18 from conda-forge.

The images get their programs from bind mounts, and the volumes are local, because a lab has no registry and no DRBD."""
import contextlib
import pathlib

import yaml

from helpers import snapshots
from helpers.cli import swarm
from helpers.lab import make_lab, wait_for
from helpers.manual import Step, parse
from helpers.manual_reader import Reader
from helpers.own_names import TOP
from helpers.third_party import from_conda

# VOLUME and PGDATA of the public images.
LAYOUTS = {17: ("/var/lib/postgresql/data", "/var/lib/postgresql/data"),
           18: ("/var/lib/postgresql", "/var/lib/postgresql/18/docker")}
DOCKERFILE = """FROM busybox:1
RUN echo postgres:x:999:999::/tmp:/bin/sh >>/etc/passwd && mkdir -p /tmp && chmod 1777 /tmp
COPY entrypoint /
ENV PGDATA={data} PATH={prefix}/bin:/usr/bin:/bin
VOLUME {volume}
STOPSIGNAL SIGINT
ENTRYPOINT ["sh", "-e", "/entrypoint"]
CMD ["postgres"]
"""
ENTRYPOINT = """[ "$1" = postgres ] || exec "$@"
as='setpriv --reuid 999 --regid 999 --clear-groups'
if [ ! -e $PGDATA/PG_VERSION ]; then
    install -d -o 999 $PGDATA
    $as initdb -N -A trust --no-locale --pwfile $POSTGRES_PASSWORD_FILE
    echo host all all all scram-sha-256 >>$PGDATA/pg_hba.conf
fi
exec $as "$@" -h '*'
"""


def steps(page):
    return parse(pathlib.Path(TOP, "deploy/docs", page).read_text())


def build_images(lab, folder):
    """Returns the mounts that the images need."""
    mounts = [f"{p.resolve()}:{p}:ro" for p in map(pathlib.Path, ("/usr", "/bin", "/lib", "/lib64")) if p.exists()]
    folder.mkdir()
    (folder / "entrypoint").write_text(ENTRYPOINT)
    for version, (volume, data) in LAYOUTS.items():
        source = pathlib.Path(from_conda(f"postgresql-{version}", f"postgresql={version}")).parent
        prefix = f"{source}.new"  # the programs contain the path at which they were installed
        mounts.append(f"{source}:{prefix}:ro")
        (folder / "Dockerfile").write_text(DOCKERFILE.format(data=data, prefix=prefix, volume=volume))
        swarm(lab, "build", "--tag", f"postgres:{version}", str(folder))
    return mounts


def merged(old, new):
    if isinstance(old, dict) and isinstance(new, dict):
        return {**old, **{key: merged(old.get(key), value) for key, value in new.items()}}
    return new


def write(path, project, mounts):
    services = {name: {**service, "volumes": service.get("volumes", []) + mounts}
                for name, service in project["services"].items()}
    path.write_text(yaml.safe_dump({**project, "services": services, "volumes": dict.fromkeys(project["volumes"])}))


def test_major_upgrade_keeps_the_rows_and_can_be_undone(tmp_path):
    def run(command, *output):
        reader.run(Step(0, "run", "client", command, list(output)))

    def sql(text, *output):
        """Connects as the application does."""
        run("swarm service exec book_web sh -c 'PGPASSWORD=$(cat /run/secrets/db-password) "
            f"""psql -h db -U postgres -Atqc "$0"' "{text}" """, *output)

    compose, = (step for step in steps("tutorial.md") if step.text == "compose.yaml")
    project = yaml.safe_load("\n".join(compose.lines))
    project["services"]["web"] = {"image": "postgres:17", "command": "sleep 9999", "stop_grace_period": "0s",
                                  **{key: project["services"]["web"][key] for key in ("secrets", "depends_on")}}
    directory = tmp_path / "home/shop"
    with contextlib.ExitStack() as cleanup:
        lab = make_lab("pgupgrade", 3)
        cleanup.callback(lab.down)
        reader = Reader(lab, tmp_path, cleanup)
        mounts = build_images(lab, tmp_path / "image")
        snapshots.schedule(lab, snapshots.quick_repository(tmp_path / "repository"))
        write(directory / "compose.yaml", project, mounts)
        run("swarm deploy book")
        sql("insert into guests (name) values ('Ann'), ('Bob')")

        # The new volume is created on another node, to which the database must follow it.
        run("swarm service ps book_db --format '{{.Node}}'", "<node>")
        elsewhere = {"placement": {"constraints": [f"node.hostname!={reader.values['node']}"]}}
        before = {"compose.yaml": project, "upgrade.yaml": {"services": {"newdb": {"deploy": elsewhere}}}}
        for step in steps("postgresql.md"):
            if step.action == "write":
                write(directory / step.text, merged(before[step.text], yaml.safe_load("\n".join(step.lines))), mounts)
            else:
                reader.run(step)
        wait_for("the result of step 3", lambda: lab.api("GET", "/stacks/book")["State"] == "done")
        sql("insert into guests (name) values ('Carol') returning id", "3")
        run("swarm service run book_dump")
        run("swarm volume restore book_data18")
        sql("show server_version; select name from guests order by id", "18...", "Ann", "Bob")

        write(directory / "compose.yaml", project, mounts)
        run("! swarm deploy book")
        run("swarm stack release book book_db:book_data18")
        run("swarm deploy book")
        sql("show server_version; select name from guests order by id", "17...", "Ann", "Bob")
