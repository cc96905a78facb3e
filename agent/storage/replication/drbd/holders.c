/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/replication/drbd/holders.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "agent/storage/replication/drbd/filesystem.h"
#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/io/file.h"

#define NAME_MAX_BYTES 4096

static void list_dir(const char *path, struct sw_strs *names)
{
    SW_CLEANUP(sw_close_ptr) int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (dir >= 0)
        (void)sw_dir_names(dir, names);
}

/* stat(2) could block on any process's remote file, so this compares paths. */
static bool leads_to(const char *link, const char *path)
{
    const size_t len = strlen(path);
    char target[PATH_MAX];
    const ssize_t n = readlink(link, target, sizeof(target));

    return n >= (ssize_t)len && memcmp(target, path, len) == 0 &&
           (n == (ssize_t)len || target[len] == '/');
}

static bool is_holder(const char *pid, const char *device, const char *mount_point)
{
    SW_CLEANUP(sw_free_ptr) char *cwd = sw_asprintf("/proc/%s/cwd", pid);
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("/proc/%s/fd", pid);
    SW_CLEANUP(sw_strs_fini) struct sw_strs fds = { 0 };

    list_dir(dir, &fds);
    for (size_t i = 0; i < fds.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *link = sw_asprintf("%s/%s", dir, fds.v[i]);

        if (leads_to(link, device) || leads_to(link, mount_point))
            return true;
    }
    return leads_to(cwd, mount_point);
}

static int name_process(const char *pid, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/proc/%s/comm", pid);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const char *name;

    (void)sw_file_read(path, NAME_MAX_BYTES, &text, err);
    name = sw_buf_str(&text);
    return sw_err_set(err, -EBUSY, "the process %.*s (pid %s) has the volume open",
                      (int)strcspn(name, "\n"), name, pid);
}

int drbd_check_holders(const struct drbd_device *d, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *stacked = sw_asprintf("/sys/block/drbd%u/holders", d->minor);
    SW_CLEANUP(sw_free_ptr) char *device = sw_asprintf("/dev/drbd%u", d->minor);
    SW_CLEANUP(sw_free_ptr) char *mount_point = sw_asprintf("%s/" DRBD_MOUNT_POINT, d->run_dir);
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    list_dir(stacked, &names);
    if (names.n > 0)
        return sw_err_set(err, -EBUSY, "the device %s is built on %s", names.v[0], device);
    list_dir("/proc", &names);
    for (size_t i = 0; i < names.n; i++) {
        const int64_t pid = sw_int_or(names.v[i], 0);

        if (pid > 0 && pid != getpid() && is_holder(names.v[i], device, mount_point))
            return name_process(names.v[i], err);
    }
    return 0;
}
