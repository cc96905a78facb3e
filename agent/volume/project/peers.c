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

void project_peers_fini(struct project_peers *p)
{
    for (size_t i = 0; i < p->n; i++)
        sw_close_ptr(&p->dirs[i]);
    sw_free(p->dirs);
    *p = (struct project_peers){ 0 };
}

/* The files of a directory mostly follow each other, so its path is resolved once for them. */
static void enter_directory(struct project_peers *p, const struct project_update *u,
                            const struct project_item *dir)
{
    project_peers_fini(p);
    p->dir = dir;
    p->dirs = sw_calloc(u->peers.n, sizeof(*p->dirs));
    for (; p->n < u->peers.n; p->n++) {
        SW_CLEANUP(sw_close_ptr)
        int root = open(u->peers.v[p->n], O_PATH | O_DIRECTORY | O_CLOEXEC);

        p->dirs[p->n] =
            root < 0 ? -1 : project_open_dir(root, dir != nullptr ? dir->entry->path : ".");
    }
}

static int64_t modified_ns(const struct stat *st)
{
    return st->st_mtim.tv_sec * SW_NS_PER_S + st->st_mtim.tv_nsec;
}

bool project_link_from_peer(struct project_peers *p, const struct project_update *u,
                            const struct project_item *it, int dir, const char *name)
{
    const Swarm__V1__ProjectEntry *e = it->entry;
    int64_t latest_ns = 0;
    struct stat st;

    if (u->peers.n == 0 || e->size == 0)
        return false;
    if (p->n == 0 || p->dir != it->parent)
        enter_directory(p, u, it->parent);
    for (size_t i = 0; i < u->n_own_peers; i++) {
        if (p->dirs[i] >= 0 &&
            fstatat(p->dirs[i], basename(e->path), &st, AT_SYMLINK_NOFOLLOW) == 0)
            latest_ns = SW_MAX(latest_ns, modified_ns(&st));
    }
    for (size_t i = 0; i < p->n; i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf content = SW_BUF_INIT;
        PROJECT_FILE(f);

        if (p->dirs[i] >= 0 && project_file_open(&f, p->dirs[i], basename(e->path)) == 0 &&
            modified_ns(&f.st) >= latest_ns && f.st.st_mode == e->mode && f.st.st_uid == u->uid &&
            f.st.st_gid == u->gid && project_file_read_same(&f, e, &content))
            return !may_be_crontab(&content) && project_file_link(&f, dir, name) == 0;
    }
    return false;
}
