# SPDX-License-Identifier: Apache-2.0
"""One project with Debian's nginx and PostgreSQL: first under "docker compose up" with dockerd, and then, from the same
directory, under "swarm deploy" over SSH. Machines 1 and 2 are the cluster, and 3 and 4 replace them."""
import glob
import os
import shutil
import subprocess

import pytest

from helpers import snapshots, ssh_lab
from helpers.dockerd import Dockerd
from helpers.lab import wait_for
from helpers.project_folder import commit, git, write
from helpers.shared_libraries import shared_libraries
from helpers.third_party import tool

MACHINES = 5
lab, machines = ssh_lab.lab, ssh_lab.machines  # fixtures
pytestmark = pytest.mark.slow

# The documented behaviour of the public image, as far as the project uses it.
START_POSTGRES = """set -e
if [ $(id -u) = 0 ]; then
    chown -R postgres $PGDATA
    chmod 700 $PGDATA
    exec /usr/bin/setpriv --reuid 999 --regid 999 --clear-groups sh $0
fi
if [ ! -e $PGDATA/PG_VERSION ]; then
    initdb --no-sync -A trust --wal-segsize 1
    echo host all all all trust >>$PGDATA/pg_hba.conf
    cat /docker-entrypoint-initdb.d/*.sql | postgres --single postgres
fi
exec postgres -h '*' -k /tmp -c jit=off
"""

NGINX = """daemon off; user root root; pid /tmp/pid; events {}
http {
  access_log off;
  client_body_temp_path /tmp; proxy_temp_path /tmp; fastcgi_temp_path /tmp; uwsgi_temp_path /tmp; scgi_temp_path /tmp;
  server {
    listen 80;
    root /site;
    location /version { return 200 "%s"; }
    location /uploads/ { dav_methods PUT; }
    location /cgi-bin/ { proxy_pass http://app; }
  }
}
"""

PROJECT = {
    "compose.yaml": """name: shop
services:
  web:
    image: shop:1
    command: nginx -e stderr -c /etc/nginx/nginx.conf
    ports: ["${PORT}:80"]
    volumes: ["./nginx.conf:/etc/nginx/nginx.conf", "./site:/site"]
    depends_on: [app]
    restart: unless-stopped
  app:
    image: shop:1
    command: httpd -f -h /app
    stop_signal: SIGKILL
    volumes: ["./app:/app:ro"]
    depends_on: {migrate: {condition: service_completed_successfully}}
  migrate:
    image: shop:1
    command: psql -h db -U postgres -v ON_ERROR_STOP=1 -f /migrations/1.sql
    volumes: ["./migrations:/migrations"]
    depends_on: {db: {condition: service_healthy}}
    restart: "no"
  db:
    image: shop:1
    command: sh /start-postgres
    environment: {PGDATA: /var/lib/postgresql/data}
    stop_signal: SIGINT
    volumes: ["./data:/var/lib/postgresql/data", "./init.sql:/docker-entrypoint-initdb.d/init.sql"]
    healthcheck: {test: pg_isready -h 127.0.0.1 -U postgres, interval: 1s, retries: 120}
""",
    ".env": "PORT=8081\n",
    ".gitignore": "/data\n",
    "nginx.conf": NGINX % "1",
    "site/index.html": "page 1",
    "site/uploads/.gitkeep": "",
    "init.sql": "create table notes (id serial, note text); insert into notes (note) values ('init');\n",
    "migrations/1.sql": "alter table notes add column if not exists state text default 'migrated';\n",
    "app/cgi-bin/notes": """#!/bin/sh
printf 'Content-Type: text/plain\\r\\n\\r\\n'
psql -h db -U postgres -qAt -v note="$QUERY_STRING" <<END
insert into notes (note) select :'note' where :'note' <> '';
select note, state from notes order by id;
END
""",
}


def make_image(root, archive):
    """Packs this machine's nginx, PostgreSQL and BusyBox. Returns the instruction that sets PATH."""
    postgres = max(glob.glob("/usr/lib/postgresql/*"))
    programs = ["/usr/sbin/nginx", "/usr/bin/setpriv", "/bin/busybox",
                *(f"{postgres}/bin/{name}" for name in ("postgres", "initdb", "psql", "pg_isready")),
                *(f"{postgres}/lib/{name}.so" for name in ("plpgsql", "dict_snowball"))]
    for path in {*programs, *shared_libraries(*programs), "/usr/share/zoneinfo/UTC"}:
        os.makedirs(f"{root}{os.path.dirname(path)}", exist_ok=True)
        shutil.copy(path, f"{root}{path}")
    share = postgres.replace("/lib/", "/share/")
    shutil.copytree(share, f"{root}{share}", ignore=shutil.ignore_patterns("man"), symlinks=True)
    for name in ("sh", "id", "chown", "chmod", "cat", "httpd"):
        (root / "bin" / name).symlink_to("busybox")
    write(root, {"start-postgres": START_POSTGRES, "etc/group": "root:x:0:\npostgres:x:999:\n",
                 "etc/passwd": "root:x:0:0::/:/bin/sh\npostgres:x:999:999::/:/bin/sh\n",
                 "bin/locale": "#!/bin/sh\necho C\n"})
    (root / "bin/locale").chmod(0o755)
    (root / "tmp").mkdir()
    (root / "tmp").chmod(0o1777)
    subprocess.run(["tar", "-C", root, "-cf", archive, "."], check=True, timeout=120)
    return f"ENV PATH={postgres}/bin:/usr/sbin:/bin"


def request(lab, address, path, *options):
    return lab.client("curl", "-sf", "-m", "5", *options, f"http://{address}:8081{path}").stdout


def wait_answers(lab, address, version, notes="init|migrated\nfirst|migrated\n", upload="photo"):
    expected = {"/version": version, "/": f"page {version}", "/cgi-bin/notes": notes, "/uploads/a": upload}
    for path, text in expected.items():
        wait_for(f"{text!r} at {path}", lambda: request(lab, address, path) == text, 90, 0.3)


def use_for_the_first_time(lab, address):
    wait_answers(lab, address, "1", notes="init|migrated\n", upload="")
    request(lab, address, "/cgi-bin/notes?first")
    request(lab, address, "/uploads/a", "-X", "PUT", "-d", "photo")
    wait_answers(lab, address, "1")


def run_with_compose(lab, folder, image, instruction):
    dockerd = Dockerd(lab, "client")
    dockerd.docker("import", "--change", instruction, str(image), "shop:1")
    command = [tool("docker-compose"), "-H", f"unix://{dockerd.sock(1)}"]
    subprocess.run([*command, "up", "--detach"], cwd=folder, check=True, timeout=180)
    use_for_the_first_time(lab, "127.0.0.1")
    subprocess.run([*command, "down"], cwd=folder, check=True, timeout=180)


def test_a_project_answers_as_with_compose_and_keeps_its_data(lab, machines, tmp_path):
    def client(command, folder="/root/shop"):
        output = machines.client(f"cd {folder}; {command}")
        print(f"$ {command}\n{output}")
        return output

    def tasks():
        return {name: lab.wait_running(f"shop_{name}", 1)[0]["ID"] for name in ("web", "app", "db")}

    folder = machines.share / "shop"
    write(folder, PROJECT)
    (folder / "app/cgi-bin/notes").chmod(0o755)
    commit(folder, PROJECT)
    instruction = make_image(tmp_path / "root", machines.share / "image.tar")
    run_with_compose(lab, folder, machines.share / "image.tar", instruction)
    git(tmp_path, "clone", "-q", folder, machines.share / "clone", umask=0o077)
    client("mv shop clone /root", "/mnt/share")  # where the nodes cannot see them

    client(f"swarm init ann@{lab.ip(1)}; swarm node add ann@{lab.ip(2)}", "/mnt/share/current")
    client(f"swarm import --change '{instruction}' /mnt/share/image.tar shop:1")
    output = client("swarm deploy")
    assert "./data/PG_VERSION" in output and "(not tracked by Git): ./site/uploads/a\n" in output
    assert "WARNING" not in output
    use_for_the_first_time(lab, lab.ip(1))

    before = tasks()
    output = client("""sed -i 's/"1"/"2"/' nginx.conf; printf 'page 2' >site/index.html; swarm deploy""")
    assert "./nginx.conf: changed" in output and "./init.sql: unchanged" in output
    wait_answers(lab, lab.ip(1), "2")
    assert [name for name, task in tasks().items() if task != before[name]] == ["web"]
    client("swarm service rollback --quiet shop_web")
    wait_answers(lab, lab.ip(1), "1")

    for node in ("node1", "node2"):
        client(f"swarm node update --availability drain --wait {node}")
        wait_answers(lab, lab.ip(1), "1")
        client(f"swarm node update --availability active {node}")
    assert {lab.number_of(lab.running(f"shop_{name}")[0]["NodeID"]) for name in before} == {1}

    before = tasks()
    assert ": changed" not in client("swarm deploy", "/root/clone")
    assert tasks() == before
    wait_answers(lab, lab.ip(1), "1")

    snapshots.quick_repository(machines.share / "repository")
    (machines.share / "recovery.key").write_text(snapshots.schedule(lab, "/mnt/share/repository"))
    client("swarm snapshot create")
    for node in (2, 1):
        machines.sh(node, "swarm leave --force")
    machines.trust(4)
    client(f"swarm snapshot restore --key-file ../recovery.key ann@{lab.ip(3)} ann@{lab.ip(4)} --take-over "
           "--map node1=node4 --map node2=node3", "/mnt/share/current")
    wait_answers(lab, lab.ip(3), "1")
    output = client("swarm deploy")
    assert "./init.sql: unchanged" in output and "WARNING" not in output
    wait_answers(lab, lab.ip(3), "2")
