# SPDX-License-Identifier: Apache-2.0
"""Creates TLS certificates in Docker's layout: ca.pem, cert.pem and key.pem in one directory."""
import os
import subprocess


def openssl(*args):
    subprocess.run(["openssl", *map(str, args)], check=True, capture_output=True, timeout=30)


def authority(folder, name, days=30):
    """Creates a CA: folder/ca.pem and its key."""
    folder.mkdir(parents=True, exist_ok=True)
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", days,
            "-subj", f"/CN={name}", "-keyout", folder / "ca-key.pem", "-out", folder / "ca.pem")
    return folder


def certificate(ca, folder, name, days=30, addresses=(), trust=None):
    """Issues a certificate signed by ca: for a server if addresses are given, otherwise for a client.

    trust is the CA to put into ca.pem, if it differs from ca."""
    folder.mkdir(parents=True, exist_ok=True)
    request, more = folder / "request", folder / "extensions"
    names = ",".join(f"IP:{a}" for a in addresses)
    more.write_text(f"subjectAltName={names}\nextendedKeyUsage=serverAuth\n" if addresses else
                    "extendedKeyUsage=clientAuth\n")
    openssl("req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", f"/CN={name}",
            "-keyout", folder / "new-key.pem", "-out", request)
    openssl("x509", "-req", "-in", request, "-CA", ca / "ca.pem", "-CAkey", ca / "ca-key.pem", "-CAcreateserial",
            "-days", days, "-extfile", more, "-out", folder / "new-cert.pem")
    (folder / "ca.pem").write_bytes(((trust or ca) / "ca.pem").read_bytes())
    for file in ("cert.pem", "key.pem"):
        os.replace(folder / f"new-{file}", folder / file)
    return folder
