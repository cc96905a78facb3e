/* SPDX-License-Identifier: Apache-2.0 */
#include "common/io/trash.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/list.h"
#include "common/base/time.h"
#include "common/io/remove.h"
#include "common/io/work.h"
#include "common/log/log.h"

#define TRASH_NAMES   1000 /* names to try, since entries of earlier runs may still exist */
#define TRASH_TRIES   50   /* an exiting shim may still create its last file */
#define TRASH_WAIT_US 2000

struct item {
    struct sw_list link;
    char name[NAME_MAX + 1];
};

struct sw_trash {
    char *path;
    const char *prefix;
    size_t limit;
    atomic_bool closing;
    unsigned refs;          /* loop thread only */
    pthread_cond_t stopped; /* @running was cleared */
    pthread_mutex_t lock;
    /* Protected by the lock: */
    struct sw_list items;
    size_t len;    /* entries in the list, plus the one being removed */
    uint64_t next; /* number in the name of the next entry */
    bool running;  /* the thread will check the list again before it exits */
};

/* ---- the thread ---- */

static void remove_item(const struct sw_trash *t, const struct item *it)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", t->path, it->name);
    struct sw_err err;
    int r = 0;

    for (int i = 0; i < TRASH_TRIES; i++) {
        /* Remove a symbolic link itself, never its target. */
        r = unlink(path) == 0 ? 0 : sw_remove_tree_until(path, &t->closing, &err);
        if (r != -ENOTEMPTY)
            break;
        (void)usleep(TRASH_WAIT_US);
    }
    if (r < 0 && r != -ECANCELED)
        log_warn("removal postponed until the next start: %s", err.msg);
}

static void empty(void *arg)
{
    struct sw_trash *t = arg;

    (void)pthread_mutex_lock(&t->lock);
    for (;;) {
        struct sw_list *l = t->closing ? NULL : sw_list_pop_front(&t->items);
        struct item *it;

        if (l == NULL)
            break;
        it = sw_list_entry(l, struct item, link);
        (void)pthread_mutex_unlock(&t->lock);
        remove_item(t, it);
        sw_free(it);
        (void)pthread_mutex_lock(&t->lock);
        t->len--;
    }
    t->running = false;
    (void)pthread_cond_signal(&t->stopped);
    (void)pthread_mutex_unlock(&t->lock);
}

/* Start the thread unless it is running. The lock must be held. If no thread can be created, the
 * entries wait for the next call. */
static void wake(struct sw_trash *t)
{
    if (!t->running)
        t->running = sw_work_detach(empty, t) == 0;
}

/* ---- interface ---- */

static void add(struct sw_trash *t, struct item *it)
{
    sw_list_push_back(&t->items, &it->link);
    t->len++;
}

static int find_left_over(struct sw_trash *t)
{
    DIR *d = opendir(t->path);
    const struct dirent *e;
    int r = d == NULL ? -errno : 0;

    while (r == 0 && (e = readdir(d)) != NULL) {
        struct item *it;

        if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0 ||
            strncmp(e->d_name, t->prefix, strlen(t->prefix)) != 0)
            continue;
        it = sw_calloc(1, sizeof(*it));
        (void)snprintf(it->name, sizeof(it->name), "%s", e->d_name);
        add(t, it);
    }
    if (d != NULL)
        (void)closedir(d);
    return r;
}

int sw_trash_new(struct sw_trash **out, const char *path, const char *prefix, size_t limit,
                 struct sw_err *err)
{
    struct sw_trash *t = sw_calloc(1, sizeof(*t));
    int r;

    t->prefix = prefix;
    t->limit = limit != 0 ? limit : SIZE_MAX;
    t->refs = 1;
    t->next = (uint64_t)sw_now_ns();
    sw_list_init(&t->items);
    (void)pthread_cond_init(&t->stopped, NULL);
    (void)pthread_mutex_init(&t->lock, NULL);
    t->path = sw_strdup(path);
    r = mkdir(path, 0700) < 0 && errno != EEXIST ? -errno : find_left_over(t);
    if (r < 0) {
        sw_trash_unref(t);
        return sw_err_errno(err, -r, "make '%s'", path);
    }
    (void)pthread_mutex_lock(&t->lock);
    if (t->len > 0)
        wake(t);
    (void)pthread_mutex_unlock(&t->lock);
    *out = t;
    return 0;
}

struct sw_trash *sw_trash_ref(struct sw_trash *t)
{
    if (t != NULL)
        t->refs++;
    return t;
}

void sw_trash_unref(struct sw_trash *t)
{
    struct sw_list *l;

    if (t == NULL || --t->refs > 0)
        return;
    t->closing = true;
    (void)pthread_mutex_lock(&t->lock);
    while (t->running)
        (void)pthread_cond_wait(&t->stopped, &t->lock);
    (void)pthread_mutex_unlock(&t->lock);
    while ((l = sw_list_pop_front(&t->items)) != NULL)
        sw_free(sw_list_entry(l, struct item, link));
    (void)pthread_cond_destroy(&t->stopped);
    (void)pthread_mutex_destroy(&t->lock);
    sw_free(t->path);
    sw_free(t);
}

/* The lock must be held, so that two threads never choose the same name. */
static int move(struct sw_trash *t, const char *path, struct item *it)
{
    for (int i = 0; i < TRASH_NAMES; i++) {
        SW_CLEANUP(sw_free_ptr) char *to = NULL;

        (void)snprintf(it->name, sizeof(it->name), "%s%" PRIu64, t->prefix, t->next++);
        to = sw_asprintf("%s/%s", t->path, it->name);
        if (renameat2(AT_FDCWD, path, AT_FDCWD, to, RENAME_NOREPLACE) == 0)
            return 0;
        if (errno != EEXIST)
            return -errno;
    }
    return -EEXIST;
}

int sw_trash_put(struct sw_trash *t, const char *path)
{
    struct item *it = sw_calloc(1, sizeof(*it));
    int r;

    (void)pthread_mutex_lock(&t->lock);
    r = t->len < t->limit ? move(t, path, it) : -EBUSY;
    if (r == 0) {
        add(t, it);
        wake(t);
    }
    (void)pthread_mutex_unlock(&t->lock);
    if (r < 0)
        sw_free(it);
    return r == -ENOENT && access(path, F_OK) < 0 ? 0 : r;
}
