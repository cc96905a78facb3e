# SPDX-License-Identifier: Apache-2.0
"""Three ordinary Compose projects are deployed from a laptop, and checked by their answers and their rows."""
import re
import socket

import pytest

from helpers import project_folder, remedies
from helpers.applications import TIMEOUT_S, Blog, Notes, Shop, set_up_cluster
from helpers.empty_machines import Machines
from helpers.inside import Netns
from helpers.lab import make_lab, wait_for
from helpers.steps import step

pytestmark = pytest.mark.slow
LAPTOP = 3
MIGRATION = """from django.db import migrations


class Migration(migrations.Migration):
    dependencies = [("shop", "0001_initial")]
    operations = [migrations.RunSQL("create index order_text on shop_order (text)")]
"""
CHECK_AT_START = """import os
import sys

if "gunicorn" in sys.argv[0]:
    import psycopg2

    with psycopg2.connect(host="db", user="shop", password=os.environ["DB_PASSWORD"]).cursor() as sql:
        sql.execute("select count(*) from shop_order where text = 'poison'")
        assert sql.fetchone() == (0,), "a broken order"
"""
REPAIR = """from django.core.management.base import BaseCommand

from shop.models import Order


class Command(BaseCommand):
    def handle(self, *args, **options):
        self.stdout.write(f"deleted {Order.objects.filter(text='poison').delete()[0]}")
"""


@pytest.fixture(scope="module")
def lab():
    made = make_lab("applications", LAPTOP, join=False, images=())
    yield made
    made.down(TIMEOUT_S)


@pytest.fixture(scope="module")
def machines(lab, tmp_path_factory):
    made = Machines(lab, LAPTOP, tmp_path_factory.mktemp("share"), TIMEOUT_S)
    set_up_cluster(made)
    return made


@pytest.fixture(scope="module")
def blog(machines):
    return Blog(machines)


@pytest.fixture(scope="module")
def shop(machines):
    return Shop(machines)


@pytest.fixture(scope="module")
def notes(machines):
    return Notes(machines)


def objects(app):
    """What a deploy of this project could change. Containers that are no tasks are included."""
    def names(path, node=1):
        return sorted(item["Spec"]["Name"] for item in app.lab.api("GET", path, node=node))

    services = [s for s in app.lab.api("GET", "/services") if s["Spec"]["Name"].startswith(app.name + "_")]
    found = {s["ID"]: (s["Spec"], sorted(task["ID"] for task in app.lab.running(s["ID"]))) for s in services}
    found.update(secrets=names("/secrets"), configs=names("/configs"),
                 networks=sorted(n["Name"] for n in app.lab.api("GET", "/networks") if n["Scope"] == "swarm"),
                 images=sorted(image["Id"] for image in app.lab.api("GET", "/images/json")
                               if any(tag.startswith(app.name) for tag in image["RepoTags"] or ())))
    for node in app.nodes:
        containers = app.lab.api("GET", "/containers/json?all=1", node=node)
        found[node] = (sorted(v["Name"] for v in app.lab.api("GET", "/volumes", node=node)["Volumes"]),
                       [c["Names"] for c in containers if "com.docker.swarm.task.id" not in c["Labels"]])
    return found


def refusal(app, command):
    """The message of a deploy that must be refused, also as a dry run, and must change nothing."""
    before = objects(app)
    planned = app.sh(f"{command} --dry-run", status=1)
    message = app.sh(command, status=1)
    assert objects(app) == before
    assert planned.replace(" --dry-run", "") == message
    return message


def choose_files_as_advised(app):
    message = refusal(app, "swarm deploy")
    commands = re.findall(r"swarm deploy(?: -f [\w.]*\w)+", message)
    assert ["compose.override.yaml" in command for command in commands] == [False, True], message
    app.command = commands[0]


def is_open(lab, host, address, port):
    """Whether a connection from that host of the lab is accepted."""
    with Netns(name=f"swl-{lab.name}-{host}"), socket.socket() as s:
        s.settimeout(3)
        return s.connect_ex((address, port)) == 0


def check_database_ports(app):
    for port in app.database_ports:
        for node in app.nodes:
            assert not is_open(app.lab, "client", app.lab.ip(node), port)
            assert is_open(app.lab, node, "127.0.0.1", port)


def check_clone_without_env(app):
    """A colleague's clone is refused until it has the variables."""
    app.sh(f"git clone -q . ../clones/{app.name}")
    command = f"cd ../clones/{app.name}; {app.command}"
    message = refusal(app, command)
    assert all(variable in message for variable in app.env) and ".env" in message, message
    app.sh(f"cp .env ../clones/{app.name}; {command}")
    app.write("after the clone")
    app.check()


def check_second_deploy(app):
    app.run_locally("on the laptop")
    app.write("before the second deploy")
    app.change_source()
    app.deploy()
    app.write("after the second deploy")
    app.check()


def check_compose_run(app, arguments):
    """The laptop's context is still that of the cluster."""
    before = objects(app)
    message = app.sh(f"swarm compose -f compose.yaml run --rm -T {arguments}", status=1)
    assert objects(app) == before
    assert f"{app.name} is deployed as a stack" in message
    app.write("after compose run")
    app.check()


def check_outputs(app, *services):
    """Covers all that the laptop has printed for this project."""
    app.sh(f"swarm status || true; swarm stack services {app.name}; swarm stack ps --no-trunc {app.name}")
    for service in services:
        app.sh(f"swarm service history {app.name}_{service}; swarm service why {app.name}_{service}")
    lines = "\n".join(app.outputs).splitlines()
    assert [line for line in lines if any(password in line for password in app.passwords)] == []


# ---- WordPress ----

@step()
def test_blog_is_refused_until_its_files_are_chosen(lab, blog):
    choose_files_as_advised(blog)


@step(test_blog_is_refused_until_its_files_are_chosen)
def test_blog_imports_its_whole_dump(lab, blog):
    blog.deploy()
    blog.set_up()
    blog.write("first", "second")
    blog.check()


@step(test_blog_imports_its_whole_dump)
def test_blog_has_no_public_database_port(lab, blog):
    check_database_ports(blog)


@step(test_blog_imports_its_whole_dump)
def test_blog_is_refused_from_a_clone_without_env(lab, blog):
    check_clone_without_env(blog)


@step(test_blog_imports_its_whole_dump)
def test_blog_keeps_its_rows_in_a_deploy_after_a_local_run(lab, blog):
    check_second_deploy(blog)
    assert (blog.folder / "data/db/blog/wp_comments.ibd").exists()


@step(test_blog_imports_its_whole_dump)
def test_blog_passwords_are_in_no_output(lab, blog):
    blog.set_passwords("DB_ROOT_PASSWORD")
    assert "MARIADB_ROOT_PASSWORD" in blog.deploy()
    check_outputs(blog, "wordpress", "db")
    blog.write("after the restart of the database")
    blog.check()


@step(test_blog_imports_its_whole_dump)
def test_blog_gets_no_second_database_from_compose_run(lab, blog):
    check_compose_run(blog, "wordpress php --version")


# ---- SQLite ----

@step()
def test_notes_deploys_without_a_refusal_or_a_warning(lab, notes):
    output = notes.deploy()
    notes.write("first", "second")
    notes.check()
    assert "WARNING" not in output
    assert lab.get(1, notes.local_port, "/notes") == '["first", "second"]'  # not the port of a database


@step(test_notes_deploys_without_a_refusal_or_a_warning)
def test_notes_does_not_serve_env(lab, notes):
    assert notes.expect(200, "/.env.example").text == "API_TOKEN=\n"
    notes.expect(404, "/.env")
    notes.expect(404, "/.git/config")


@step(test_notes_deploys_without_a_refusal_or_a_warning)
def test_notes_is_refused_from_a_clone_without_env(lab, notes):
    check_clone_without_env(notes)


@step(test_notes_deploys_without_a_refusal_or_a_warning)
def test_notes_keeps_its_rows_when_a_local_run_has_changed_the_tracked_database(lab, notes):
    notes.run_locally("on the laptop")
    assert notes.sh("git status --short") == " M data/db.sqlite3\n"
    assert "data/db.sqlite3" in refusal(notes, "swarm deploy")
    notes.commit()
    message = refusal(notes, "swarm deploy")
    notes.check()
    for option in remedies.find(r"(--no-upload \S+)", message), "":  # the choice holds for later deploys
        notes.change_source()
        notes.deploy(option)
        notes.write(f"in release {notes.release}")
        notes.check()


@step(test_notes_deploys_without_a_refusal_or_a_warning)
def test_notes_token_is_in_no_output(lab, notes):
    notes.set_passwords("API_TOKEN")
    assert "API_TOKEN" in notes.deploy()
    notes.write("with the new token")
    check_outputs(notes, "app")
    notes.check()


# ---- Django ----

@step()
def test_shop_is_refused_until_its_files_are_chosen(lab, shop):
    choose_files_as_advised(shop)


@step(test_shop_is_refused_until_its_files_are_chosen)
def test_shop_is_refused_until_its_build_leaves_out_env(lab, shop):
    lines = shop.sh("cat .dockerignore; rm .dockerignore").split()
    try:
        message = refusal(shop, shop.command)
    finally:
        shop.sh("git checkout -q .dockerignore")
    assert remedies.find(r"\.dockerignore:\n((?:    .*\n)+)", message).split() == lines


@step(test_shop_is_refused_until_its_build_leaves_out_env)
def test_shop_imports_its_whole_dump_before_the_migration(lab, shop):
    shop.deploy()
    shop.write("first", "second")
    shop.check()
    assert not {".env", ".git"} & set(shop.inside("web", "ls -A /app"))


@step(test_shop_imports_its_whole_dump_before_the_migration)
def test_shop_has_no_public_database_port(lab, shop):
    check_database_ports(shop)


@step(test_shop_imports_its_whole_dump_before_the_migration)
def test_shop_is_refused_from_a_clone_without_env(lab, shop):
    check_clone_without_env(shop)
    assert shop.inside("redis", "redis-cli ping")[0] == "NOAUTH Authentication required."


@step(test_shop_imports_its_whole_dump_before_the_migration)
def test_shop_keeps_its_rows_in_a_deploy_with_a_new_migration_after_a_local_run(lab, shop):
    (shop.folder / "shop/migrations/0002_index.py").write_text(MIGRATION)
    check_second_deploy(shop)
    assert shop.query("select tablename from pg_indexes where indexname = 'order_text'") == ["shop_order"]


@step(test_shop_imports_its_whole_dump_before_the_migration)
def test_shop_passwords_are_in_no_output(lab, shop):
    shop.set_passwords("REDIS_PASSWORD", "SECRET_KEY")
    assert "SECRET_KEY" in shop.deploy()
    check_outputs(shop, "web", "redis", "db")
    shop.write("with the new passwords")
    shop.check()


@step(test_shop_imports_its_whole_dump_before_the_migration)
def test_shop_that_crashes_at_its_start_is_repaired_by_a_management_command(lab, shop):
    project_folder.write(shop.folder, {"shop/__init__.py": CHECK_AT_START,
                                       "shop/management/commands/repair.py": REPAIR})
    shop.commit()
    shop.deploy()
    shop.query("insert into shop_order (text, confirmed) values ('poison', false)")
    shop.sh("swarm service stop web; swarm service start --detach web")
    wait_for("the crash", lambda: "a broken order" in shop.sh("swarm service logs web"), 60, every=1)
    assert shop.sh("swarm service run web python manage.py repair </dev/null") == "deleted 1\n"
    shop.check()


@step(test_shop_imports_its_whole_dump_before_the_migration)
def test_shop_has_an_exact_dump_through_a_pipe(lab, shop):
    dump = "PGPASSWORD=$POSTGRES_PASSWORD pg_dump -h db -U shop -Fc -Z0 shop | tee /tmp/dump; sha256sum </tmp/dump >&2"
    sums = shop.sh(f"swarm service run db sh -c '{dump}' </dev/null 2>../sum | tee ../dump | sha256sum; cat ../sum")
    assert len(sums.splitlines()) == 2 and len(set(sums.splitlines())) == 1
    assert "TABLE DATA public shop_order" in shop.sh("swarm service run db pg_restore --list <../dump")


@step(test_shop_imports_its_whole_dump_before_the_migration)
def test_shop_gets_no_second_database_from_compose_run(lab, shop):
    check_compose_run(shop, "web python manage.py showmigrations")
