/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/volume_name.h"

#include <inttypes.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/service/container_path.h"
#include "common/rules/service/volume.h"

#define HASH_SUFFIX_CHARS 19 /* "__x" and 16 digits */

static bool is_plain(const char *p)
{
    return (*p >= 'a' && *p <= 'z') || (*p >= 'A' && *p <= 'Z') || (*p >= '0' && *p <= '9') ||
           (*p == '.' &&
            strncmp(p, SW_VOLUME_REPLACED_INFIX, strlen(SW_VOLUME_REPLACED_INFIX)) != 0);
}

void sw_volume_name_add_path(struct sw_buf *name, const char *path)
{
    for (const char *p = path; *p != '\0'; p++) {
        if (*p == '/')
            sw_buf_puts(name, "--");
        else if (is_plain(p) || ((*p == '-' || *p == '_') && is_plain(p + 1)))
            sw_buf_putc(name, *p);
        else
            sw_buf_printf(name, "__%02x", (unsigned char)*p);
    }
}

/* The length of @path without trailing slashes. */
static size_t trimmed_len(const char *path)
{
    size_t len = strlen(path);

    while (len > 0 && path[len - 1] == '/')
        len--;
    return len;
}

bool sw_slot_volume_applies(const struct sw_labels *labels, const char *target)
{
    return !sw_mount_is_node_modules(target) && !sw_container_path_contains("/dev", target) &&
           sw_mount_use(labels, target) != SW_MOUNT_DISPOSABLE;
}

/* FNV-1a. Unlike the hash of map.h, it cannot change. */
static uint64_t stable_hash(const char *text)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325);

    for (; *text != '\0'; text++)
        hash = (hash ^ (unsigned char)*text) * UINT64_C(0x100000001b3);
    return hash;
}

char *sw_slot_volume_name(const char *service, const char *target, uint64_t slot)
{
    const char *relative = target + strspn(target, "/");
    SW_CLEANUP(sw_free_ptr) char *path = sw_strndup(relative, trimmed_len(relative));
    SW_CLEANUP(sw_buf_fini) struct sw_buf name = SW_BUF_INIT;

    sw_buf_printf(&name, "%s.", service);
    sw_volume_name_add_path(&name, path);
    if (name.len <= SW_VOLUME_PATH_NAME_MAX)
        return sw_asprintf("%s.%" PRIu64, sw_buf_str(&name), slot);
    return sw_asprintf("%.*s__x%016" PRIx64 ".%" PRIu64,
                       SW_VOLUME_PATH_NAME_MAX - HASH_SUFFIX_CHARS, sw_buf_str(&name),
                       stable_hash(path), slot);
}
