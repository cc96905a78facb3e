/* SPDX-License-Identifier: Apache-2.0 */
#include "common/crypto/anonymous_volume.h"

#include <string.h>

#include "common/base/id.h"
#include "common/crypto/secret.h"

void sw_anonymous_volume_name(const char *container_id, const char *target,
                              char out[SW_ANONYMOUS_VOLUME_BYTES])
{
    struct sw_sha256 hash;
    uint8_t digest[SW_SHA256_BYTES];

    sw_sha256_init(&hash);
    sw_sha256_add(&hash, container_id, strlen(container_id) + 1);
    sw_sha256_add(&hash, target, strlen(target));
    sw_sha256_final(&hash, digest);
    sw_hex(digest, sizeof(digest), out);
}
