# SPDX-License-Identifier: Apache-2.0
"""Substitutes for the two public images of the tutorial, since a lab cannot reach a registry.

Both have one Debian root, in which the packages of the tutorial's Dockerfile and Debian's PostgreSQL are installed."""
import hashlib
import pathlib
import shutil
import subprocess

from helpers.own_names import TOP

PACKAGES = "curl,gunicorn,python3-flask,python3-psycopg2,postgresql"
UNUSED = ("/usr/share/doc/*", "/usr/share/locale/*", "/usr/share/i18n/*", "*/libLLVM*", "*/libz3*", "*/bitcode/*")
# The documented behaviour of the public image, as far as the tutorial uses it.
POSTGRES = """FROM debian:12-slim
ENV PGDATA=/var/lib/postgresql/data PATH=/usr/lib/postgresql/15/bin:/usr/sbin:/usr/bin
RUN install -d -o postgres -m 700 $PGDATA && install -d -o postgres /run/postgresql
VOLUME /var/lib/postgresql/data
STOPSIGNAL SIGINT
ENTRYPOINT ["sh", "-ec", "[ $0 = postgres ] || exec $0 \\"$@\\"; \\
    as='setpriv --reuid postgres --regid postgres --init-groups'; if [ ! -e $PGDATA/PG_VERSION ]; then \\
    $as initdb -A trust --pwfile $POSTGRES_PASSWORD_FILE; echo host all all all scram-sha-256 >>$PGDATA/pg_hba.conf; \\
    fi; exec $as postgres -h '*' \\"$@\\""]
CMD ["postgres"]
"""


def debian_root():
    """Returns the path of a cached tar archive."""
    key = hashlib.sha256(repr((PACKAGES, UNUSED)).encode()).hexdigest()[:16]
    archive = pathlib.Path.home() / f".cache/swarm-tutorial/{key}.tar"
    if not archive.exists():
        archive.parent.mkdir(parents=True, exist_ok=True)
        partial = archive.with_suffix(".part.tar")
        sources = subprocess.check_output([f"{TOP}/deploy/packaging/apt-sources", "bookworm"], timeout=60)
        subprocess.run(["unshare", "--mount", "mmdebstrap", "--quiet", "--mode=root", "--variant=apt",
                        f"--include={PACKAGES}", "--dpkgopt=force-unsafe-io",
                        '--customize-hook=cd "$1"; : >etc/apt/sources.list; rm -r var/lib/postgresql/15',
                        *(f"--customize-hook=chroot \"$1\" find /usr -path '{path}' -delete" for path in UNUSED),
                        "bookworm", partial, "-"], input=sources, check=True, timeout=1200)
        partial.rename(archive)
    return archive


def load(machines):
    """Creates the images on the first manager, from which the other nodes fetch them."""
    shutil.copy(debian_root(), machines.share / "debian.tar")
    (machines.share / "postgres.Dockerfile").write_text(POSTGRES)
    machines.sh(1, "swarm import /mnt/share/debian.tar debian:12-slim")
    machines.sh(1, "swarm build -t postgres:17 - </mnt/share/postgres.Dockerfile")
