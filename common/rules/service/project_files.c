/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/project_files.h"

#include <string.h>
#include <strings.h>

#include "common/base/macro.h"

bool sw_project_is_asset(const char *path)
{
    static const char *const suffixes[] = { ".png",  ".jpg", ".jpeg", ".gif",   ".webp", ".avif",
                                            ".ico",  ".pdf", ".woff", ".woff2", ".ttf",  ".otf",
                                            ".eot",  ".mp3", ".mp4",  ".webm",  ".zip",  ".gz",
                                            ".jar",  ".war", ".so",   ".wasm",  ".pyc",  ".mo",
                                            ".phar", ".dll", ".lockb" };
    const char *dot = strrchr(path, '.');

    for (size_t i = 0; dot != NULL && i < SW_ARRAY_LEN(suffixes); i++) {
        if (strcasecmp(dot, suffixes[i]) == 0)
            return true;
    }
    return false;
}
