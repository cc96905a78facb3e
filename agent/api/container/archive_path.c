/* SPDX-License-Identifier: Apache-2.0
 * Source: moby pkg/archive (PreserveTrailingDotOrSeparator), Go's os.FileMode. */
#include "agent/api/container/archive_path.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/base/path.h"
#include "common/base/text.h"
#include "common/base/time.h"

bool archive_path_clean(const char *path, char out[PATH_MAX])
{
    SW_CLEANUP(sw_free_ptr) char *clean = sw_path_join("/", path);

    for (const char *slash = clean; slash != NULL; slash = strchr(slash + 1, '/'))
        if (strcspn(slash + 1, "/") > NAME_MAX)
            return false;
    return snprintf(out, PATH_MAX, "%s", clean) < PATH_MAX;
}

/* Whether the last component is ".", as in "/a/." and "./". */
static bool ends_with_dot(const char *path)
{
    size_t n = strlen(path);

    while (n > 0 && path[n - 1] == '/')
        n--;
    return n > 0 && path[n - 1] == '.' && (n == 1 || path[n - 2] == '/');
}

bool archive_path_read(struct archive_path *out, const char *path)
{
    bool dot = ends_with_dot(path);
    const char *name;

    if (!archive_path_clean(path, out->folder))
        return false;
    name = strrchr(out->folder, '/') + 1;
    (void)snprintf(out->as, sizeof(out->as), "%s", dot ? "." : name);
    if (dot || sw_text_ends(path, "/") || *name == '\0') { /* follows a symlink to a directory */
        strcpy(out->name, ".");
        return true;
    }
    (void)snprintf(out->name, sizeof(out->name), "%s", name);
    out->folder[SW_MAX(name - 1 - out->folder, 1)] = '\0';
    return true;
}

/* Go's os.FileMode keeps the file type in the upper bits. */
static uint32_t go_mode(mode_t m)
{
    uint32_t mode = m & 0777;

    mode |= S_ISDIR(m) ? 1u << 31 : 0;
    mode |= S_ISLNK(m) ? 1u << 27 : 0;
    mode |= S_ISBLK(m) || S_ISCHR(m) ? 1u << 26 : 0;
    mode |= S_ISFIFO(m) ? 1u << 25 : 0;
    mode |= S_ISSOCK(m) ? 1u << 24 : 0;
    mode |= (m & S_ISUID) != 0 ? 1u << 23 : 0;
    mode |= (m & S_ISGID) != 0 ? 1u << 22 : 0;
    mode |= S_ISCHR(m) ? 1u << 21 : 0;
    mode |= (m & S_ISVTX) != 0 ? 1u << 20 : 0;
    return mode;
}

json_t *archive_path_json(const char *path)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    while (*path != '\0') {
        size_t len = sw_text_char_len(path);

        if (len > 0)
            sw_buf_add(&text, path, len);
        else
            sw_buf_puts(&text, "\xef\xbf\xbd");
        path += len > 0 ? len : 1;
    }
    return sw_buf_failed(&text) ? NULL : json_string(sw_buf_str(&text));
}

json_t *archive_path_stat(const char *as, const struct stat *st, const char *target)
{
    char time[SW_RFC3339_MAX];

    sw_rfc3339((int64_t)st->st_mtim.tv_sec * SW_NS_PER_S + st->st_mtim.tv_nsec, time);
    return json_pack("{s:o,s:I,s:I,s:s,s:o}", "name", archive_path_json(*as != '\0' ? as : "/"),
                     "size", (json_int_t)st->st_size, "mode", (json_int_t)go_mode(st->st_mode),
                     "mtime", time, "linkTarget", archive_path_json(target));
}
