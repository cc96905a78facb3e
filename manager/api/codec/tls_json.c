/* SPDX-License-Identifier: Apache-2.0
 * tls_json.c - "TLSInfo" of the swarm and of its nodes.
 *
 * The root is a record of ours, no X.509 certificate. Clients print it, keep it in files and
 * compare it between the swarm and a node, so it comes in the armour they know (RFC 7468), with a
 * label of its own: what takes it for an X.509 certificate fails at once. The issuer is named by
 * the digest of its root, as in certificates and join tokens. During a rotation the swarm shows
 * the old root and the new issuer, as Docker does. Clients measure the rotation's progress by
 * counting the nodes whose values match. */
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/base/buf.h"
#include "common/crypto/secret.h"
#include "manager/api/api_priv.h"
#include "manager/leader/rotation.h"

#define LABEL      "SWARM ROOT"
#define LINE_CHARS 64

static json_t *text_of(const void *p, size_t n)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_base64_encode(p, n);

    return json_string(text);
}

static json_t *armour(const ProtobufCBinaryData *record)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    char *text = sw_base64_encode(record->data, record->len);
    size_t len = strlen(text);

    sw_buf_puts(&b, "-----BEGIN " LABEL "-----\n");
    for (size_t i = 0; i < len; i += LINE_CHARS)
        sw_buf_printf(&b, "%.*s\n", LINE_CHARS, text + i);
    sw_buf_puts(&b, "-----END " LABEL "-----\n");
    sw_free(text);
    return json_string(sw_buf_failed(&b) ? "" : sw_buf_str(&b));
}

json_t *api_tls_json(const struct view *v, const Swarm__V1__Node *n)
{
    const Swarm__V1__Cluster *c = view_cluster(v);
    const Swarm__V1__RootCa *ca = c != NULL ? c->root_ca : NULL;
    const ProtobufCBinaryData *issuer =
        n != NULL && n->certificate != NULL ? &n->certificate->issuer_key : NULL;
    const ProtobufCBinaryData *root = ca != NULL ? &ca->root_record : NULL;
    uint8_t digest[SW_SHA256_BYTES] = { 0 };

    if (ca != NULL)
        rotation_issuer(ca, digest);
    if (n != NULL && n->description != NULL && n->description->trust_root.len > 0)
        root = &n->description->trust_root;
    return json_pack(
        "{s:o,s:o,s:o}", "TrustRoot", root != NULL ? armour(root) : json_string(""),
        "CertIssuerSubject", text_of("swarm-ca", strlen("swarm-ca")), "CertIssuerPublicKey",
        issuer != NULL ? text_of(issuer->data, issuer->len) : text_of(digest, sizeof(digest)));
}
