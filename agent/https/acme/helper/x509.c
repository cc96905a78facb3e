/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/acme/helper/x509.h"

#include <ctype.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "agent/https/acme/helper/jws.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/rules/route.h"
#include "common/rules/shown_text.h"
#include "proto/pb.h"

#define CA_DAYS     3650
#define LEAF_DAYS   30   /* short, because the cluster's CA cannot revoke */
#define BACKDATE_S  3600 /* for clients whose clock is behind */
#define SERIAL_BITS 127

void x509_require(bool ok)
{
    if (ok)
        return;
    ERR_print_errors_fp(stderr);
    abort();
}

EVP_PKEY *x509_key_new(void)
{
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");

    x509_require(key != NULL);
    return key;
}

static char *bio_text(BIO *bio)
{
    char *data = NULL;
    long len = BIO_get_mem_data(bio, &data);

    return len > 0 ? sw_strndup(data, (size_t)len) : sw_strdup("");
}

char *x509_key_pem(EVP_PKEY *key)
{
    SW_CLEANUP(BIO_free_ptr) BIO *bio = sw_allocated(BIO_new(BIO_s_mem()));

    x509_require(PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) == 1);
    return bio_text(bio);
}

int x509_key_read(const char *pem, EVP_PKEY **out, struct sw_err *err)
{
    char no_password[] = ""; /* otherwise OpenSSL would ask on the terminal */
    SW_CLEANUP(BIO_free_ptr) BIO *bio = sw_allocated(BIO_new_mem_buf(pem, -1));
    SW_CLEANUP(EVP_PKEY_free_ptr)
    EVP_PKEY *key = PEM_read_bio_PrivateKey(bio, NULL, NULL, no_password);

    if (key == NULL || !EVP_PKEY_is_a(key, "EC") || EVP_PKEY_get_bits(key) != 256)
        return sw_err_set(err, SW_E_INVALID, "the stored key is not a P-256 key");
    *out = sw_steal(key);
    return 0;
}

int x509_leaf_read(const Swarm__V1__TlsKeyPair *pair, X509 **out, struct sw_err *err)
{
    SW_CLEANUP(BIO_free_ptr) BIO *bio = sw_allocated(BIO_new_mem_buf(pair->chain, -1));

    *out = PEM_read_bio_X509(bio, NULL, NULL, NULL);
    return *out != NULL ? 0 : sw_err_set(err, SW_E_INVALID, "the stored certificate is invalid");
}

/* ---- describing a certificate ---------------------------------------------------------------- */

/* The year 9999 means "no expiry" (RFC 5280, 4.1.2.5), and would overflow as nanoseconds. */
static int64_t time_ms(const ASN1_TIME *t)
{
    const time_t year_2200 = 7258118400;
    struct tm tm;
    time_t s = ASN1_TIME_to_tm(t, &tm) == 1 ? timegm(&tm) : 0;

    return SW_MAX(SW_MIN(s, year_2200), 1) * 1000;
}

static void add_name(Swarm__V1__TlsKeyPair *pair, const ASN1_STRING *s)
{
    size_t len = (size_t)ASN1_STRING_length(s);
    SW_CLEANUP(sw_free_ptr) char *name = sw_strndup((const char *)ASN1_STRING_get0_data(s), len);

    for (char *c = name; *c != '\0'; c++)
        *c = (char)tolower((unsigned char)*c);
    if (strlen(name) != len || !sw_route_is_host(name))
        return;
    for (size_t i = 0; i < pair->n_names; i++) {
        if (strcmp(pair->names[i], name) == 0)
            return;
    }
    pb_add(&pair->n_names, &pair->names, sw_steal(name));
}

static void set_names(Swarm__V1__TlsKeyPair *pair, X509 *leaf)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(leaf, NID_subject_alt_name, NULL, NULL);

    for (int i = 0; i < sk_GENERAL_NAME_num(names) && pair->n_names <= X509_NAMES_MAX; i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);

        if (name->type == GEN_DNS)
            add_name(pair, name->d.dNSName);
    }
    GENERAL_NAMES_free(names);
}

/* The common name of a public CA is a code such as "E7", so the organization is preferred. */
static void set_issuer_name(Swarm__V1__TlsKeyPair *pair, X509 *leaf)
{
    const X509_NAME *issuer = X509_get_issuer_name(leaf);
    char text[96] = "";

    if (X509_NAME_get_text_by_NID(issuer, NID_organizationName, text, sizeof(text)) <= 0)
        (void)X509_NAME_get_text_by_NID(issuer, NID_commonName, text, sizeof(text));
    sw_shown_text(text, sizeof(text));
    pb_set_string(&pair->issuer_name, text);
}

static void set_fingerprint(Swarm__V1__TlsKeyPair *pair, X509 *leaf)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    char hex[2 * sizeof(digest) + 1];

    x509_require(X509_digest(leaf, EVP_sha256(), digest, NULL) == 1);
    sw_hex(digest, sizeof(digest), hex);
    pb_set_string(&pair->fingerprint, hex);
}

/* RFC 9773, 4.1: the serial number is DER without its tag and length, so a leading zero stays. */
static void set_renewal_id(Swarm__V1__TlsKeyPair *pair, X509 *leaf)
{
    const ASN1_OCTET_STRING *authority = X509_get0_authority_key_id(leaf);
    uint8_t *der = NULL;
    int len = i2d_ASN1_INTEGER(X509_get0_serialNumber(leaf), &der);

    if (authority != NULL && len > 2 && len < 128) {
        SW_CLEANUP(sw_free_ptr) char *serial = jws_base64(der + 2, (size_t)len - 2);
        SW_CLEANUP(sw_free_ptr)
        char *id =
            jws_base64(ASN1_STRING_get0_data(authority), (size_t)ASN1_STRING_length(authority));

        pair->renewal_id = sw_asprintf("%s.%s", id, serial);
    }
    OPENSSL_free(der);
}

Swarm__V1__TlsKeyPair *x509_pair(STACK_OF(X509) * chain, EVP_PKEY *key)
{
    SW_CLEANUP(BIO_free_ptr) BIO *bio = sw_allocated(BIO_new(BIO_s_mem()));
    Swarm__V1__TlsKeyPair *pair = pb_new(&swarm__v1__tls_key_pair__descriptor);
    X509 *leaf = sk_X509_value(chain, 0);

    for (int i = 0; i < sk_X509_num(chain); i++)
        x509_require(PEM_write_bio_X509(bio, sk_X509_value(chain, i)) == 1);
    pair->chain = bio_text(bio);
    pair->key = x509_key_pem(key);
    pair->not_before_ms = time_ms(X509_get0_notBefore(leaf));
    pair->not_after_ms = time_ms(X509_get0_notAfter(leaf));
    set_names(pair, leaf);
    set_issuer_name(pair, leaf);
    set_fingerprint(pair, leaf);
    set_renewal_id(pair, leaf);
    return pair;
}

/* ---- creating certificates ------------------------------------------------------------------- */

static void set_common_name(X509_NAME *subject, const char *name)
{
    if (strlen(name) <= ub_common_name)
        x509_require(X509_NAME_add_entry_by_NID(subject, NID_commonName, MBSTRING_ASC,
                                                (const uint8_t *)name, -1, -1, 0) == 1);
}

/* A long name leaves the subject empty, and the extension must then be critical (RFC 5280, 4.2.1.6). */
static char *alt_name(const char *name)
{
    return sw_asprintf("%sDNS:%s", strlen(name) > ub_common_name ? "critical," : "", name);
}

char *x509_csr(const char *name, EVP_PKEY *key)
{
    SW_CLEANUP(sw_free_ptr) char *alt = alt_name(name);
    X509_EXTENSIONS *list = sw_allocated(sk_X509_EXTENSION_new_null());
    X509_EXTENSION *ext = X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, alt);
    X509_REQ *req = sw_allocated(X509_REQ_new());
    uint8_t *der = NULL;
    char *text;
    int len;

    set_common_name(X509_REQ_get_subject_name(req), name);
    x509_require(ext != NULL && sk_X509_EXTENSION_push(list, ext) > 0 &&
                 X509_REQ_add_extensions(req, list) == 1 && X509_REQ_set_pubkey(req, key) == 1 &&
                 X509_REQ_sign(req, key, EVP_sha256()) > 0);
    len = i2d_X509_REQ(req, &der);
    x509_require(len > 0);
    text = jws_base64(der, (size_t)len);
    OPENSSL_free(der);
    X509_REQ_free(req);
    sk_X509_EXTENSION_pop_free(list, X509_EXTENSION_free);
    return text;
}

static void add_extension(X509 *cert, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX ctx = { 0 };
    X509_EXTENSION *ext;

    X509V3_set_ctx(&ctx, issuer, cert, NULL, NULL, 0);
    ext = X509V3_EXT_conf_nid(NULL, &ctx, nid, value);
    x509_require(ext != NULL && X509_add_ext(cert, ext, -1) == 1);
    X509_EXTENSION_free(ext);
}

static X509 *certificate_new(const char *name, EVP_PKEY *key, int64_t now_ms, int days)
{
    X509 *cert = sw_allocated(X509_new());
    BIGNUM *serial = sw_allocated(BN_new());
    time_t now = now_ms / 1000;

    x509_require(X509_set_version(cert, X509_VERSION_3) == 1 &&
                 BN_rand(serial, SERIAL_BITS, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
                 BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(cert)) != NULL &&
                 X509_time_adj_ex(X509_getm_notBefore(cert), 0, -BACKDATE_S, &now) != NULL &&
                 X509_time_adj_ex(X509_getm_notAfter(cert), days, 0, &now) != NULL &&
                 X509_set_pubkey(cert, key) == 1);
    BN_free(serial);
    set_common_name(X509_get_subject_name(cert), name);
    add_extension(cert, cert, NID_subject_key_identifier, "hash");
    add_extension(cert, cert, NID_ext_key_usage, "serverAuth");
    return cert;
}

/* @cert is owned. */
static Swarm__V1__TlsKeyPair *sign(X509 *cert, EVP_PKEY *key, X509 *issuer, EVP_PKEY *issuer_key)
{
    SW_CLEANUP(x509_list_free_ptr) STACK_OF(X509) *chain = sw_allocated(sk_X509_new_null());

    x509_require(X509_set_issuer_name(cert, X509_get_subject_name(issuer)) == 1 &&
                 X509_sign(cert, issuer_key, EVP_sha256()) > 0 && sk_X509_push(chain, cert) > 0);
    return x509_pair(chain, key);
}

Swarm__V1__TlsKeyPair *x509_create_ca(const char *common_name, int64_t now_ms)
{
    SW_CLEANUP(EVP_PKEY_free_ptr) EVP_PKEY *key = x509_key_new();
    X509 *cert = certificate_new(common_name, key, now_ms, CA_DAYS);

    add_extension(cert, cert, NID_basic_constraints, "critical,CA:TRUE,pathlen:0");
    add_extension(cert, cert, NID_key_usage, "critical,keyCertSign,cRLSign");
    return sign(cert, key, cert, key);
}

int x509_sign(const Swarm__V1__TlsKeyPair *ca, const char *name, int64_t now_ms,
              Swarm__V1__TlsKeyPair **out, struct sw_err *err)
{
    SW_CLEANUP(EVP_PKEY_free_ptr) EVP_PKEY *key = x509_key_new();
    SW_CLEANUP(EVP_PKEY_free_ptr) EVP_PKEY *root_key = NULL;
    SW_CLEANUP(X509_free_ptr) X509 *root = NULL;
    SW_CLEANUP(sw_free_ptr) char *alt = alt_name(name);
    X509 *cert;

    if (x509_leaf_read(ca, &root, err) < 0 || x509_key_read(ca->key, &root_key, err) < 0)
        return err->code;
    cert = certificate_new(name, key, now_ms, LEAF_DAYS);
    add_extension(cert, root, NID_basic_constraints, "critical,CA:FALSE");
    add_extension(cert, root, NID_key_usage, "critical,digitalSignature");
    add_extension(cert, root, NID_authority_key_identifier, "keyid");
    add_extension(cert, root, NID_subject_alt_name, alt);
    *out = sign(cert, key, root, root_key);
    return 0;
}
