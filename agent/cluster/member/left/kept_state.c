/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/member/left/kept_state.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "agent/cluster/member/files.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/file.h"

#define NAME_TRIES 60 /* seconds */

/* If the name is taken, that of a later second is used. */
static int make_directory(const char *parent, int64_t now_ns, char **out, struct sw_err *err)
{
    for (time_t i = 0; i < NAME_TRIES; i++) {
        SW_CLEANUP(sw_free_ptr) char *path = NULL;
        time_t at = (time_t)(now_ns / SW_NS_PER_S) + i;
        char name[32];
        struct tm tm;

        (void)strftime(name, sizeof(name), "%Y%m%dT%H%M%SZ", gmtime_r(&at, &tm));
        path = sw_asprintf("%s/%s", parent, name);
        if (mkdir(path, 0700) == 0) {
            *out = sw_steal(path);
            return 0;
        }
        if (errno != EEXIST)
            return sw_err_errno(err, errno, "create '%s'", path);
    }
    return sw_err_errno(err, EEXIST, "create a directory in '%s'", parent);
}

/* @how is link() or rename(). */
static int transfer(int (*how)(const char *, const char *), const char *state_dir, const char *kept,
                    const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *from = sw_asprintf("%s/%s", state_dir, name);
    SW_CLEANUP(sw_free_ptr) char *to = sw_asprintf("%s/%s", kept, name);

    return how(from, to) == 0 ? 0 : sw_err_errno(err, errno, "keep '%s'", from);
}

int kept_state_begin(const char *state_dir, int64_t now_ns, char **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *parent = sw_asprintf("%s/left", state_dir);
    SW_CLEANUP(sw_free_ptr) char *kept = NULL;

    if (sw_dir_make(parent, 0700, err) < 0 || make_directory(parent, now_ns, &kept, err) < 0)
        return err->code;
    if (transfer(link, state_dir, kept, "identity.pb", err) < 0 ||
        transfer(link, state_dir, kept, "node.pb", err) < 0) {
        (void)member_remove_tree(kept);
        return err->code;
    }
    *out = sw_steal(kept);
    return 0;
}

/* A directory without manager/ was emptied by the user, or left by a crash. It does not count. */
static void delete_oldest(const char *state_dir, const char *newest)
{
    SW_CLEANUP(sw_free_ptr) char *parent = sw_asprintf("%s/left", state_dir);
    SW_CLEANUP(sw_close_ptr) int fd = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    SW_CLEANUP(sw_strs_fini) struct sw_strs found = { 0 };
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    unsigned n = 1;

    if (fd < 0 || sw_dir_names(fd, &found) < 0)
        return;
    for (size_t i = 0; i < found.n; i++) {
        if (fnmatch("[0-9]*T[0-9]*Z", found.v[i], 0) == 0) /* one that was renamed stays */
            sw_strs_insert(&names, found.v[i]);
    }
    for (size_t i = names.n; i-- > 0;) {
        SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", parent, names.v[i]);
        SW_CLEANUP(sw_free_ptr) char *manager = sw_asprintf("%s/manager", path);

        if (strcmp(path, newest) != 0 && (access(manager, F_OK) < 0 || ++n > KEPT_STATES_MAX))
            (void)member_remove_tree(path);
    }
}

int kept_state_finish(const char *state_dir, const char *kept, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *reserve = sw_asprintf("%s/manager/raft/reserve", kept);

    if (transfer(rename, state_dir, kept, "manager", err) < 0) {
        if (err->code == -ENOENT)
            (void)member_remove_tree(kept);
        return err->code;
    }
    (void)unlink(reserve); /* only disk space, which the manager reserves again */
    delete_oldest(state_dir, kept);
    return 0;
}

/* ---- without a directory --------------------------------------------------------------------- */

static int rename_in(const char *dir, const char *old_name, const char *new_name)
{
    SW_CLEANUP(sw_free_ptr) char *from = sw_asprintf("%s/%s", dir, old_name);
    SW_CLEANUP(sw_free_ptr) char *to = sw_asprintf("%s/%s", dir, new_name);

    return rename(from, to) == 0 ? 0 : -errno;
}

bool kept_state_keep_in_place(const char *state_dir)
{
    if (rename_in(state_dir, "identity.pb", "identity.left") < 0)
        return false;
    if (rename_in(state_dir, "node.pb", "node.left") == 0)
        return true;
    (void)rename_in(state_dir, "identity.left", "identity.pb");
    return false;
}

void kept_state_delete_in_place(const char *state_dir)
{
    SW_CLEANUP(sw_free_ptr) char *identity = sw_asprintf("%s/identity.left", state_dir);
    SW_CLEANUP(sw_free_ptr) char *node = sw_asprintf("%s/node.left", state_dir);

    (void)unlink(identity);
    (void)unlink(node);
}
