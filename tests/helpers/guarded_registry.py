# SPDX-License-Identifier: Apache-2.0
"""A registry that asks for a password."""
from helpers.registries import Registry


def guarded(lab, folder, port):
    """Starts a registry that accepts only the user ann with the password "secret"."""
    users = folder / "users"
    users.write_text("ann:$2b$04$VNlRuf92U2xC97Qx/6.pKOG8rbQoSAyCIVg5Mx994oucidrHbvzTu\n")
    return Registry(lab, str(folder), port, more=f"auth:\n  htpasswd: {{realm: ours, path: {users}}}\n")
