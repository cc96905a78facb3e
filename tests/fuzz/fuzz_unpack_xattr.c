// uses: swarm_pax
/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the extended attributes of a volume's archive. An input is a name, a zero byte and a value.
 * The name must survive encoding and decoding, and an ACL built from the value must be sorted. */
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/pax/pax.h"
#include "common/pax/xattr.h"

#define PREFIX "SCHILY.xattr."

static void check_name(const char *name, const uint8_t *value, size_t len)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf records = SW_BUF_INIT;
    char *key;

    pax_add_xattr(&records, name, value, len);
    key = strstr((char *)records.data, PREFIX);
    if (key == NULL)
        abort();
    key += strlen(PREFIX);
    key[strcspn(key, "=")] = '\0';
    pax_decode_xattr_name(key);
    if (strcmp(key, name) != 0)
        abort();
}

static void check_acl(const uint8_t *tags, size_t n)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf acl = SW_BUF_INIT;

    for (size_t i = 0; i < n; i++)
        xattr_acl_add(&acl, tags[i], 7, (uint32_t)i);
    for (size_t i = 1; i < n; i++) /* a header has 4 bytes, and an entry 8 */
        if (acl.data[4 + 8 * (i - 1)] > acl.data[4 + 8 * i])
            abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const size_t len = strnlen((const char *)data, size);
    SW_CLEANUP(sw_free_ptr) char *name = NULL;

    if (len == size || size > 1024)
        return 0;
    name = sw_strdup((const char *)data);
    check_name(name, data + len + 1, size - len - 1);
    check_acl(data + len + 1, size - len - 1);
    pax_decode_xattr_name(name);
    return 0;
}
