/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/worker/fetched_archive.h"

#include <assert.h>
#include <errno.h>

#include "common/base/alloc.h"
#include "common/crypto/secret.h"
#include "common/io/work.h"
#include "common/project/chunks.h"
#include "common/rules/service/project_files.h"

constexpr size_t LARGE_BYTES = 4 << 20; /* wiping more would delay the loop */

struct fetched_archive *fetched_archive_new(uint64_t version)
{
    struct fetched_archive *a = sw_calloc(1, sizeof(*a));

    a->version = version;
    return fetched_archive_ref(a);
}

struct fetched_archive *fetched_archive_ref(struct fetched_archive *a)
{
    a->refs++;
    return a;
}

/* Wiping the unused capacity too would make it resident. */
static void destroy(void *arg)
{
    struct fetched_archive *a = arg;

    if (a->bytes.len > 0)
        sw_wipe(a->bytes.data, a->bytes.len);
    sw_buf_fini(&a->bytes);
    sw_free(a);
}

void fetched_archive_unref(struct fetched_archive *a)
{
    if (a != nullptr && --a->refs == 0 &&
        (a->bytes.len < LARGE_BYTES || sw_work_detach(destroy, a) < 0))
        destroy(a);
}

static bool is_compressed(const struct fetched_archive *a)
{
    return sw_chunks_have_magic(a->bytes.data, a->bytes.len);
}

uint64_t fetched_archive_offset(const struct fetched_archive *a)
{
    return is_compressed(a) ? a->bytes.len : 0;
}

int fetched_archive_append(struct fetched_archive *a, const void *data, size_t len,
                           struct sw_err *err)
{
    assert(!a->is_complete);
    if ((len == 0 && !is_compressed(a)) || a->bytes.len + len > SW_PROJECT_ARCHIVE_BYTES_MAX)
        return sw_err_set(err, SW_E_INVALID, "the archive is empty or too large");
    sw_buf_add(&a->bytes, data, len);
    if (sw_buf_failed(&a->bytes))
        return sw_err_set(err, -ENOMEM, "out of memory");
    if (!is_compressed(a) || len < SW_CHUNKS_PAGE_BYTES)
        a->n_parts++;
    return 0;
}
