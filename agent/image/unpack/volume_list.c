/* SPDX-License-Identifier: Apache-2.0
 * volume_list.c - list a directory of a volume's tar. */
#include <limits.h>
#include <string.h>

#include <archive.h>
#include <archive_entry.h>

#include "agent/image/unpack/frame.h"
#include "agent/image/unpack/input.h"
#include "agent/image/unpack/tarpath.h"
#include "agent/image/unpack/unpack.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/fd.h"

static void add_entry(struct sw_buf *list, struct archive_entry *entry, const char *path)
{
    const struct unpack_listed listed = {
        .size = archive_entry_size(entry),
        .mtime_s = archive_entry_mtime(entry),
        .mode = archive_entry_hardlink(entry) != NULL ? archive_entry_perm(entry)
                                                      : archive_entry_mode(entry),
        .uid = (uint32_t)archive_entry_uid(entry),
        .gid = (uint32_t)archive_entry_gid(entry),
        .path_len = (uint32_t)strlen(path),
    };

    sw_buf_add(list, &listed, sizeof(listed));
    sw_buf_puts(list, path);
}

/* The input is read to its end even if the list is full, because the sender verifies it only there. */
static int read_entries(struct input *in, const char *directory, bool recursive,
                        struct sw_buf *list)
{
    static const struct unpack_listed more = { 0 };
    struct archive_entry *entry;
    char path[PATH_MAX];
    bool full = false;
    int r;

    while ((r = input_next_header(in, &entry)) == ARCHIVE_OK) {
        const char *name = archive_entry_pathname(entry);
        const char *below = name != NULL && tarpath_clean(name, path, sizeof(path))
                                ? tarpath_below(path, directory)
                                : NULL;

        if (below == NULL || path[0] == '\0' || (!recursive && strchr(below, '/') != NULL))
            continue;
        full |= list->len + 2 * sizeof(more) + strlen(path) > UNPACK_LIST_MAX_BYTES;
        if (!full)
            add_entry(list, entry, path);
    }
    if (full)
        sw_buf_add(list, &more, sizeof(more));
    return r == ARCHIVE_EOF ? 0 : job_fail("cannot read the archive: %s", input_error(in));
}

int job_volume_list(const struct job_limits *limits, const char *path, bool recursive)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf list = SW_BUF_INIT;
    struct input *in = input_open(limits, INPUT_WHOLE);
    const int r =
        in != NULL && input_tar(in) != NULL ? read_entries(in, path, recursive, &list) : 1;

    input_close(in);
    if (r != 0)
        return r;
    if (sw_buf_failed(&list) || sw_write_all(JOB_OUT, sw_buf_str(&list), list.len) < 0)
        return job_fail("cannot write the list");
    return job_done(&(struct frame_totals){ 0 });
}
