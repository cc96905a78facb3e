/* SPDX-License-Identifier: Apache-2.0
 * xattr.h - the extended attributes of a volume's files, and the two that hold POSIX ACLs. Pure.
 * Source: xattr(7), acl(5), linux/posix_acl_xattr.h. */
#ifndef SWARM_COMMON_PAX_XATTR_H
#define SWARM_COMMON_PAX_XATTR_H

#include "common/base/buf.h"

#define XATTR_ACL_ACCESS  "system.posix_acl_access"
#define XATTR_ACL_DEFAULT "system.posix_acl_default"

/** xattr_is_portable() - whether the attribute @name belongs to a file's content, rather than to one
 * file system or to the security policy of one machine. */
bool xattr_is_portable(const char *name);

/** xattr_acl_text() - append the long text form of the ACL @value, with numeric IDs, to @out.
 * Return: false if @value is malformed. */
bool xattr_acl_text(const void *value, size_t len, struct sw_buf *out);

/** xattr_acl_add() - insert an entry into the attribute value @acl, which is empty at first, in the
 * order that the kernel requires. @tag and @permissions: ACL_* of linux/posix_acl.h. Check @acl with
 * sw_buf_failed(). */
void xattr_acl_add(struct sw_buf *acl, unsigned tag, unsigned permissions, uint32_t id);

#endif
