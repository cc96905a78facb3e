/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/backup_mount.h"

#include <inttypes.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/parse.h"
#include "common/rules/service/backup.h"
#include "common/rules/service/volume.h"

#define PREFIX           "swarm-"
#define BIND_PREFIX      PREFIX "bind"
#define ANONYMOUS_PREFIX PREFIX "anonymous"
#define READABLE_MAX     140 /* a restore adds suffixes, and a volume's name has 200 characters */
#define PLAIN            "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"

/* The label for one path overrules swarm.backup=off for all of them. */
enum sw_folder_backup sw_folder_backup(const struct sw_labels *l, const char *target,
                                       const char *mode)
{
    if (sw_mount_asks_for_backup(l, target))
        return SW_FOLDER_BACKUP_DECLARED;
    return sw_mount_use(l, target) != SW_MOUNT_DATA || sw_backup_mode(mode) == SW_BACKUP_OFF ||
                   !sw_unnamed_mount_is_data(l, target)
               ? SW_FOLDER_BACKUP_OFF
               : SW_FOLDER_BACKUP_IF_WRITTEN;
}

/* FNV-1a. */
static uint64_t hash_byte(uint64_t hash, char c)
{
    return (hash ^ (unsigned char)c) * UINT64_C(0x100000001b3);
}

/* @path is absolute. The hash follows two dots, which no other name has in a row. */
static char *name_of(const char *prefix, const char *path)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf name = SW_BUF_INIT;
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    bool exact = true;

    sw_buf_puts(&name, prefix);
    for (const char *c = path; *c != '\0'; c++) {
        if (*c == '/' && (c[1] == '/' || c[1] == '\0'))
            continue;
        hash = hash_byte(hash, *c);
        exact = exact && (*c == '/' || strchr(PLAIN, *c) != NULL) && name.len < READABLE_MAX;
        if (name.len < READABLE_MAX)
            sw_buf_putc(&name, *c == '/' ? '.' : strchr(PLAIN, *c) != NULL ? *c : '_');
    }
    if (!exact)
        sw_buf_printf(&name, "..%08" PRIx32, (uint32_t)(hash ^ hash >> 32));
    return sw_strdup(sw_buf_str(&name));
}

char *sw_backup_bind_name(const char *host_path)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/%s", host_path);

    return name_of(BIND_PREFIX, path);
}

char *sw_backup_anonymous_name(const char *service, uint64_t slot, const char *target)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/%s/%" PRIu64 "/%s", service, slot, target);

    return name_of(ANONYMOUS_PREFIX, path);
}

bool sw_backup_anonymous_parse(const char *name, char **service, uint64_t *slot, char **target)
{
    SW_CLEANUP(sw_free_ptr) char *copy = NULL;
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    SW_CLEANUP(sw_free_ptr) char *again = NULL;
    const char *number;
    char *rest;

    if (!sw_backup_is_mount(name) || sw_backup_is_bind(name))
        return false;
    rest = copy = sw_strdup(name + strlen(ANONYMOUS_PREFIX "."));
    (void)strsep(&rest, ".");
    number = strsep(&rest, ".");
    if (rest == NULL)
        return false;
    path = sw_asprintf("/%s", rest);
    for (char *dot = path; (dot = strchr(dot, '.')) != NULL;)
        *dot = '/';
    again = sw_backup_anonymous_name(copy, sw_uint_or(number, 0), path);
    if (strcmp(again, name) != 0)
        return false;
    *slot = sw_uint_or(number, 0);
    *service = sw_steal(copy);
    *target = sw_steal(path);
    return true;
}

char *sw_backup_restored_name(const char *name)
{
    return sw_asprintf("restored-%s", name + (sw_backup_is_mount(name) ? strlen(PREFIX) : 0));
}

bool sw_backup_is_bind(const char *name)
{
    return strncmp(name, BIND_PREFIX ".", strlen(BIND_PREFIX ".")) == 0;
}

bool sw_backup_is_mount(const char *name)
{
    return sw_backup_is_bind(name) ||
           strncmp(name, ANONYMOUS_PREFIX ".", strlen(ANONYMOUS_PREFIX ".")) == 0;
}
