/* SPDX-License-Identifier: Apache-2.0
 * runtime.c - make the statically linked glibc and OpenSSL work on any distribution.
 *
 * Both would load shared objects that the host's configuration names. Those are built for the
 * host's versions of these libraries, and can crash a program that contains other versions. */
#include <nss.h>
#include <stddef.h>
#include <unistd.h>

#include <openssl/crypto.h>

/* The linker's --wrap substitutes these for OpenSSL's functions, which return Debian's paths.
 * OpenSSL calls them unless SSL_CERT_FILE or SSL_CERT_DIR is set. */
const char *default_cert_file(void) __asm__("__wrap_X509_get_default_cert_file");
const char *default_cert_dir(void) __asm__("__wrap_X509_get_default_cert_dir");

const char *default_cert_file(void)
{
    static const char *const bundles[] = {
        "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Arch, NixOS */
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora, RHEL */
        "/etc/pki/tls/certs/ca-bundle.crt",                  /* RHEL, Amazon Linux */
        "/etc/ssl/ca-bundle.pem",                            /* SUSE */
        "/etc/ssl/cert.pem",                                 /* Alpine */
        NULL,
    };

    for (const char *const *path = bundles; *path != NULL; path++)
        if (access(*path, R_OK) == 0)
            return *path;
    return bundles[0];
}

const char *default_cert_dir(void)
{
    return "/etc/ssl/certs";
}

__attribute__((constructor)) static void disable_modules(void)
{
    /* "files" and "dns" are part of libc.a since glibc 2.34. */
    (void)__nss_configure_lookup("hosts", "files dns");
    (void)__nss_configure_lookup("services", "files");
    (void)__nss_configure_lookup("passwd", "files");
    (void)__nss_configure_lookup("group", "files");
    (void)__nss_configure_lookup("initgroups", "files");
    (void)OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, NULL);
}
