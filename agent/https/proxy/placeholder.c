/* SPDX-License-Identifier: Apache-2.0
 * swarmd has no library for X.509, but only the key varies, so the rest is constant DER.
 * Source: RFC 5280, section 4.1; RFC 8410, sections 4 and 7. */
#include "agent/https/proxy/placeholder.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/base/macro.h"
#include "common/crypto/keys.h"
#include "common/crypto/secret.h"

#define PEM_LINE_BYTES 48
#define PEM_MAX_CHARS  1024

/* clang-format off */
#define ED25519 "\x30\x05\x06\x03\x2b\x65\x70"
#define NAME    "\x30\x1e\x31\x1c\x30\x1a\x06\x03\x55\x04\x03\x0c\x13" "swarm-proxy.invalid"

static const char before_public_key[] =
    "\x30\x81\xea\x30\x81\x9d"
    "\xa0\x03\x02\x01\x02" /* version 3 */
    "\x02\x01\x01"         /* the serial number */
    ED25519
    NAME
    "\x30\x20\x17\x0d" "000101000000Z" "\x18\x0f" "99991231235959Z"
    NAME
    "\x30\x2a" ED25519 "\x03\x21\x00";
static const char before_signature[] = ED25519 "\x03\x41\x00";
static const char before_seed[] = "\x30\x2e\x02\x01\x00" ED25519 "\x04\x22\x04\x20";
/* clang-format on */

#define BYTES(text) (sizeof(text) - 1)

static void write_pem(struct sw_buf *out, const char *label, const uint8_t *der, size_t len)
{
    char line[SW_BASE64_SIZE(PEM_LINE_BYTES)];

    sw_buf_printf(out, "-----BEGIN %s-----\n", label);
    for (size_t at = 0; at < len; at += PEM_LINE_BYTES) {
        sw_base64_format(der + at, SW_MIN(len - at, (size_t)PEM_LINE_BYTES), line);
        sw_buf_printf(out, "%s\n", line);
    }
    sw_buf_printf(out, "-----END %s-----\n", label);
    sw_wipe(line, sizeof(line));
}

char *proxy_placeholder_new(void)
{
    uint8_t certificate[BYTES(before_public_key) + SW_KEY_BYTES + BYTES(before_signature) +
                        SW_SIGNATURE_BYTES] = { 0 };
    uint8_t *const public_key = certificate + BYTES(before_public_key);
    uint8_t private_key[BYTES(before_seed) + SW_KEY_BYTES];
    struct sw_buf pem = SW_BUF_INIT;
    struct sw_sign_key key;

    sw_sign_key_make(&key);
    memcpy(certificate, before_public_key, BYTES(before_public_key));
    memcpy(public_key, key.public_key, SW_KEY_BYTES);
    memcpy(public_key + SW_KEY_BYTES, before_signature, BYTES(before_signature));
    memcpy(private_key, before_seed, BYTES(before_seed));
    sw_sign_key_seed(&key, private_key + BYTES(before_seed));
    (void)sw_buf_reserve(&pem, PEM_MAX_CHARS); /* growing would leave copies of the key */
    write_pem(&pem, "CERTIFICATE", certificate, sizeof(certificate));
    write_pem(&pem, "PRIVATE KEY", private_key, sizeof(private_key));
    sw_wipe(&key, sizeof(key));
    sw_wipe(private_key, sizeof(private_key));
    return sw_allocated(sw_buf_steal(&pem));
}
