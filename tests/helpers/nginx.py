# SPDX-License-Identifier: Apache-2.0
"""Services that run Debian's nginx."""
import os

SECOND = 10**9
# The programs and their libraries come from this machine, which saves building an image for each.
DEBIAN = [{"Type": "bind", "Source": os.path.realpath(p), "Target": p, "ReadOnly": True}
          for p in ("/usr", "/lib", "/lib64") if os.path.exists(p)]


def nginx(location):
    return ("echo 'daemon off; user root root; pid /tmp/pid; events {} http { access_log off; "
            + "".join(f"{p}_temp_path /tmp; " for p in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
            + f"server {{ listen 80; location / {{ {location} }} }} }}' >/tmp/conf; echo root:x:0: >/etc/group; "
            "exec /usr/sbin/nginx -e stderr -c /tmp/conf")


def pid_of(task):
    return task["Status"]["ContainerStatus"]["PID"]
