/* SPDX-License-Identifier: Apache-2.0 */
#include "common/pax/xattr.h"

#ifdef __linux__

#include <endian.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <string.h>

#define HEADER_BYTES sizeof(struct posix_acl_xattr_header)
#define ENTRY_BYTES  sizeof(struct posix_acl_xattr_entry)

/* "trusted." is needed by a volume that holds the layers of overlayfs, as with Docker in Docker.
 * XFS lists each POSIX ACL a second time in that namespace, in its own format. */
bool xattr_is_portable(const char *name)
{
    if (strncmp(name, "trusted.SGI_ACL_", 16) == 0)
        return false;
    return strncmp(name, "user.", 5) == 0 || strncmp(name, "trusted.", 8) == 0 ||
           strcmp(name, "security.capability") == 0 || strcmp(name, "security.NTACL") == 0 ||
           strcmp(name, XATTR_ACL_ACCESS) == 0 || strcmp(name, XATTR_ACL_DEFAULT) == 0;
}

static const char *tag_name(unsigned tag)
{
    switch (tag) {
    case ACL_USER_OBJ:
    case ACL_USER:
        return "user";
    case ACL_GROUP_OBJ:
    case ACL_GROUP:
        return "group";
    case ACL_MASK:
        return "mask";
    case ACL_OTHER:
        return "other";
    default:
        return NULL;
    }
}

static struct posix_acl_xattr_entry entry_at(const void *value, size_t offset)
{
    struct posix_acl_xattr_entry e;

    memcpy(&e, (const uint8_t *)value + offset, sizeof(e));
    return e;
}

bool xattr_acl_text(const void *value, size_t len, struct sw_buf *out)
{
    if (len <= HEADER_BYTES || (len - HEADER_BYTES) % ENTRY_BYTES != 0)
        return false;
    for (size_t at = HEADER_BYTES; at < len; at += ENTRY_BYTES) {
        const struct posix_acl_xattr_entry e = entry_at(value, at);
        const unsigned tag = le16toh(e.e_tag);
        const unsigned may = le16toh(e.e_perm);

        if (tag_name(tag) == NULL)
            return false;
        sw_buf_printf(out, "%s:", tag_name(tag));
        if (tag == ACL_USER || tag == ACL_GROUP)
            sw_buf_printf(out, "%u", le32toh(e.e_id));
        sw_buf_printf(out, ":%c%c%c\n", (may & ACL_READ) != 0 ? 'r' : '-',
                      (may & ACL_WRITE) != 0 ? 'w' : '-', (may & ACL_EXECUTE) != 0 ? 'x' : '-');
    }
    return true;
}

static uint64_t order_of(struct posix_acl_xattr_entry e)
{
    return (uint64_t)le16toh(e.e_tag) << 32 | le32toh(e.e_id);
}

void xattr_acl_add(struct sw_buf *acl, unsigned tag, unsigned permissions, uint32_t id)
{
    const struct posix_acl_xattr_header header = { htole32(POSIX_ACL_XATTR_VERSION) };
    const struct posix_acl_xattr_entry e = { htole16((uint16_t)tag), htole16((uint16_t)permissions),
                                             htole32(id) };
    size_t at;

    if (acl->len == 0)
        sw_buf_add(acl, &header, sizeof(header));
    at = acl->len;
    sw_buf_add(acl, &e, sizeof(e));
    if (sw_buf_failed(acl))
        return;
    for (; at > HEADER_BYTES && order_of(entry_at(acl->data, at - ENTRY_BYTES)) > order_of(e);
         at -= ENTRY_BYTES)
        memcpy(acl->data + at, acl->data + at - ENTRY_BYTES, ENTRY_BYTES);
    memcpy(acl->data + at, &e, sizeof(e));
}

#endif
