/* SPDX-License-Identifier: Apache-2.0
 * peers.c - share equal files between the read-only volumes of tasks. See rule 12 of the README. */
#include <ctype.h>
#include <fcntl.h>
#include <string.h>

#include "agent/volume/project/priv.h"
#include "common/base/macro.h"
#include "common/base/time.h"

/* Whether @line begins like a job of crontab(5): with a keyword, or with a minute, an hour and a day. */
static bool is_cron_job(const char *line)
{
    static const char *const keywords[] = { "@reboot", "@yearly", "@annually", "@monthly",
                                            "@weekly", "@daily",  "@midnight", "@hourly" };
    int fields = 0;

    line += strspn(line, " \t-");
    for (size_t i = 0; *line == '@' && i < SW_ARRAY_LEN(keywords); i++) {
        if (strncasecmp(line, keywords[i], strlen(keywords[i])) == 0)
            return true;
    }
    for (size_t n; (n = strspn(line, "0123456789*,-/~")) > 0 && isblank((unsigned char)line[n]);
         fields++)
        line += n + strspn(line + n, " \t");
    return fields >= 3;
}

/* Cron ignores a crontab that has more than one link, and a symbolic link can make any file one.
 * This splits @content into lines. */
static bool may_be_crontab(struct sw_buf *content)
{
    char *rest =
        memchr(content->data, 0, content->len) == nullptr ? (char *)content->data : nullptr;

    for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
        if (is_cron_job(line))
            return true;
    }
    return false;
}

/* Return: its modification time in nanoseconds; -1 if the peer lacks it. */
static int64_t open_in_peer(struct project_file *f, const char *peer, const char *path)
{
    SW_CLEANUP(sw_close_ptr) int root = open(peer, O_PATH | O_DIRECTORY | O_CLOEXEC);

    if (root < 0 || project_file_open(f, root, path) < 0 || f->st.st_mode == 0)
        return -1;
    return f->st.st_mtim.tv_sec * SW_NS_PER_S + f->st.st_mtim.tv_nsec;
}

bool project_link_from_peer(const struct project_update *u, const struct project_item *it, int dir,
                            const char *name)
{
    const Swarm__V1__ProjectEntry *e = it->entry;
    int64_t latest_ns = 0;

    if (u->peers.n == 0 || e->size == 0)
        return false;
    for (size_t i = 0; i < u->n_own_peers; i++) {
        PROJECT_FILE(f);
        const int64_t changed_ns = open_in_peer(&f, u->peers.v[i], e->path);

        latest_ns = SW_MAX(latest_ns, changed_ns);
    }
    for (size_t i = 0; i < u->peers.n; i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf content = SW_BUF_INIT;
        PROJECT_FILE(f);

        if (open_in_peer(&f, u->peers.v[i], e->path) >= latest_ns && f.st.st_mode == e->mode &&
            f.st.st_uid == u->uid && f.st.st_gid == u->gid &&
            project_file_read_same(&f, e, &content))
            return !may_be_crontab(&content) && project_file_link(&f, dir, name) == 0;
    }
    return false;
}
