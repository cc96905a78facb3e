/* SPDX-License-Identifier: Apache-2.0
 * page.h - the page's files, which CMakeLists.txt embeds. */
#ifndef SWARM_MANAGER_STATUS_VISUALIZER_PAGE_H
#define SWARM_MANAGER_STATUS_VISUALIZER_PAGE_H

#include <stddef.h>

struct page_file {
    const char *path; /* "/", "/app.js"; NULL ends the table */
    const char *type;
    const unsigned char *bytes;
    size_t len;
};

extern const struct page_file page_files[];

#endif
