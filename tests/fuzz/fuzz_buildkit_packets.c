/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the file list that a BuildKit client sends for a build context. The input is a sequence of
 * packets, each preceded by a 2-byte little-endian length. */
// uses: agent_buildkit
#include <assert.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "agent/build/buildkit/filesync/files_list.h"
#include "common/base/macro.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Every accepted path must stay inside the directory and be found by a lookup. */
static void check(const struct files_list *l)
{
    char path[FILES_PATH_MAX];

    for (size_t i = 0; i < l->n; i++) {
        files_list_path(l, i, path);
        assert(path[0] != '/' && path[0] != '\0');
        assert(strncmp(path, "../", 3) != 0 && strcmp(path, "..") != 0 &&
               strstr(path, "/../") == NULL);
        assert(files_list_find(l, path, strlen(path)) == i);
        assert(files_list_skip_subtree(l, i) > i);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct files_list l = { 0 };
    struct files_list again = { 0 };
    struct packet_stat s;
    struct packet p;
    struct sw_err err;

    while (size >= 2) {
        const size_t len = SW_MIN((size_t)(data[0] | data[1] << 8), size - 2);

        if (packet_read(data + 2, len, &p) && p.stat != NULL &&
            packet_stat(p.stat, p.stat_len, &s) == NULL)
            (void)files_list_add(&l, &s, &err);
        data += 2 + len;
        size -= 2 + len;
    }
    check(&l);
    assert(files_list_load(&again, l.bytes.data, l.bytes.len, &err) == 0 && again.n == l.n);
    for (size_t i = 0; i < l.n; i++)
        assert(files_list_same(&l, i, &again, i));
    files_list_fini(&l);
    files_list_fini(&again);
    return 0;
}
