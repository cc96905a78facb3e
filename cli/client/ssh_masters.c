/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/ssh_masters.h"

#include <string.h>
#include <unistd.h>

#include "cli/base/mem.h"

struct master {
    struct master *next;
    char *destination;
    char *path;
};

static struct master *all;

void ssh_masters_add(const char *destination, const char *path)
{
    struct master *m = cli_alloc(sizeof(*m));

    *m = (struct master){ all, cli_strdup(destination), cli_strdup(path) };
    all = m;
}

void ssh_masters_remove(const char *path)
{
    for (struct master **link = &all, *m; (m = *link) != NULL; link = &m->next) {
        if (strcmp(m->path, path) != 0)
            continue;
        *link = m->next;
        sw_free(m->destination);
        sw_free(m->path);
        sw_free(m);
        return;
    }
}

const char *ssh_masters_find(const char *destination)
{
    for (const struct master *m = all; m != NULL; m = m->next)
        if (strcmp(m->destination, destination) == 0 && access(m->path, F_OK) == 0)
            return m->path;
    return NULL;
}
