/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/project_labels.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"

bool sw_files_owner_parse(const char *text, uint32_t *uid, uint32_t *gid)
{
    const char *colon = text != NULL ? strchr(text, ':') : NULL;

    if (colon == NULL)
        return false;
    SW_CLEANUP(sw_free_ptr) char *first = sw_strndup(text, (size_t)(colon - text));
    const uint64_t user = sw_uint_or(first, UINT64_MAX), group = sw_uint_or(colon + 1, UINT64_MAX);

    if (user > INT32_MAX || group > INT32_MAX)
        return false;
    *uid = (uint32_t)user;
    *gid = (uint32_t)group;
    return true;
}
