/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/sandbox/subid.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/text.h"
#include "common/io/file.h"

#define FILE_MAX   (16 << 20)
#define FREE_FIRST 0x70000000u /* systemd's UIDS-GIDS.md: above its container range, below 2^31 */
#define FREE_COUNT 0x01000000u

struct range {
    uint32_t first, count; /* count 0: not found */
};

/* Parse an unsigned 32-bit number. Return: 0 if @text is not one. */
static uint32_t number(char *text)
{
    const char *digits = text != NULL ? sw_text_trim(text) : "";
    uint64_t n = sw_uint_or(digits, 0);

    return digits[strspn(digits, "0123456789")] == '\0' && n <= UINT32_MAX ? (uint32_t)n : 0;
}

static int find_line(char *text, const char *name, struct range *out, struct sw_err *err)
{
    for (unsigned n = 1; text != NULL; n++) {
        char *line = strsep(&text, "\n");

        line[strcspn(line, "#")] = '\0';
        if (strcmp(sw_text_trim(strsep(&line, ":")), name) != 0)
            continue;
        out->first = number(strsep(&line, ":"));
        out->count = number(line);
        if (out->first == 0 || out->count == 0 || out->count > UINT32_MAX - out->first)
            return sw_err_set(err, SW_E_INVALID,
                              "line %u: not NAME:FIRST:COUNT with ids from 1 to %u", n,
                              UINT32_MAX - 1);
        break;
    }
    return 0;
}

static int find_range(const char *etc, const char *file, const char *name, struct range *out,
                      struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    char path[PATH_MAX];

    (void)snprintf(path, sizeof(path), "%s/%s", etc, file);
    if (access(path, F_OK) < 0)
        return 0;
    if (sw_file_read(path, FILE_MAX, &text, err) < 0)
        return err->code;
    if (sw_text_clean_strict(&text, err) < 0 || find_line((char *)text.data, name, out, err) < 0)
        return sw_err_wrap(err, "%s", path);
    return 0;
}

int subid_find(const char *remap, const char *etc, struct userns_map *out, struct sw_err *err)
{
    bool by_default = strcmp(remap, SUBID_DEFAULT) == 0;
    SW_CLEANUP(sw_free_ptr) char *user = sw_strdup(by_default ? "dockremap" : remap);
    struct range uids = { 0 };
    struct range gids = { 0 };
    char *group = user;

    (void)strsep(&group, ":");
    if (group == NULL)
        group = user;
    if (user[0] == '\0' || group[0] == '\0')
        return sw_err_set(err, SW_E_INVALID, "\"%s\" is not USER, USER:GROUP or default", remap);
    if (find_range(etc, "subuid", user, &uids, err) < 0 ||
        find_range(etc, "subgid", group, &gids, err) < 0)
        return err->code;
    if (by_default && uids.count == 0 && gids.count == 0)
        uids = gids = (struct range){ FREE_FIRST, FREE_COUNT };
    if (uids.count == 0 || gids.count == 0)
        return sw_err_set(err, SW_E_INVALID, "%s/%s has no line for \"%s\"", etc,
                          uids.count == 0 ? "subuid" : "subgid", uids.count == 0 ? user : group);
    *out = (struct userns_map){ uids.first, gids.first, SW_MIN(uids.count, gids.count) };
    return 0;
}
