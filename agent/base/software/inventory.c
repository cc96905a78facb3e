/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/base/software/inventory.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/base/software/kernel.h"
#include "agent/base/software/programs.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/io/exe.h"
#include "common/io/file.h"
#include "proto/pb.h"

#define RETRY_CHECKS_MAX 720u
#define LOADED_VERSION   "/sys/module/drbd/version"

static void add_text(uint64_t *hash, const char *text)
{
    *hash = sw_hash_u64(*hash + 1) ^ (text != NULL ? sw_hash_bytes(text, strlen(text)) : 0);
}

/* @path is owned, and may be NULL. */
static void add_file(uint64_t *hash, char *path)
{
    struct stat st;

    add_text(hash, path);
    if (path != NULL && stat(path, &st) == 0) {
        const uint64_t identity[] = { st.st_dev, st.st_ino, (uint64_t)st.st_size,
                                      (uint64_t)st.st_ctim.tv_sec, (uint64_t)st.st_ctim.tv_nsec };

        *hash ^= sw_hash_bytes(identity, sizeof(identity));
    }
    sw_free(path);
}

/* depmod(8) replaces modules.dep whenever a package adds or removes modules. Return: never 0. */
static uint64_t fingerprint(const char *root, const char *newest, const char *loaded,
                            const char *reboot_reason)
{
    const struct kernel_release running = kernel_running();
    uint64_t hash = 0;

    for (enum program_id id = 0; id < PROGRAM_IDS; id++)
        add_file(&hash, programs_find(root, id));
    add_file(&hash, sw_asprintf("%s/lib/modules/%s/modules.dep", root, running.name));
    add_file(&hash, sw_asprintf("%s/lib/modules/%s/modules.dep", root, newest));
    add_text(&hash, loaded);
    add_text(&hash, reboot_reason);
    return hash | 1;
}

/* Return: NULL unless the module is loaded; release with sw_free(). */
static char *loaded_drbd_version(const char *root)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s" LOADED_VERSION, root);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_err ignored;

    if (sw_file_read(path, 65536, &text, &ignored) != 0)
        return NULL;
    return programs_version_in(sw_buf_str(&text), "");
}

static Swarm__V1__NodeProgram *describe_drbd(const char *root, const char *loaded)
{
    const struct kernel_release running = kernel_running();
    Swarm__V1__NodeProgram *p;

    if (loaded == NULL &&
        kernel_drbd(root, running.name) == SWARM__V1__NODE_SOFTWARE__MODULE__PRESENT) {
        p = programs_describe(root, PROGRAM_MODINFO);
        if (!p->installed)
            pb_set_string(&p->error, "modinfo is not installed");
        p->installed = true;
        return p;
    }
    p = pb_new(&swarm__v1__node_program__descriptor);
    p->installed = loaded != NULL;
    if (loaded != NULL)
        pb_set_string(&p->version, loaded);
    return p;
}

static bool has_error(const Swarm__V1__NodeSoftware *s)
{
    return s->haproxy->error[0] != '\0' || s->restic->error[0] != '\0' ||
           s->drbd_utils->error[0] != '\0' || s->drbd->error[0] != '\0';
}

/* Return: NULL if no reboot is due; release with sw_free(). */
static char *find_reboot_reason(const char *root, const struct kernel_release *newest,
                                time_t boot_s, struct software_pids pids)
{
    char *reason = kernel_reboot_reason(root, newest, boot_s);

    if (reason != NULL)
        return reason;
    if (pids.proxy != 0 &&
        (sw_exe_is_deleted(pids.proxy) || sw_exe_has_deleted_library(pids.proxy)))
        return sw_strdup(
            "HAProxy or one of its libraries was updated after the HTTPS proxy started");
    if (sw_exe_has_deleted_library(getpid()) ||
        (pids.tls != 0 && sw_exe_has_deleted_library(pids.tls)))
        return sw_strdup("a library was updated after swarmd started");
    return NULL;
}

Swarm__V1__NodeSoftware *inventory_check(struct inventory *state, const char *root, time_t boot_s,
                                         struct software_pids pids)
{
    const struct kernel_release newest = kernel_newest(root);
    SW_CLEANUP(sw_free_ptr) char *reason = find_reboot_reason(root, &newest, boot_s, pids);
    SW_CLEANUP(sw_free_ptr) char *loaded = loaded_drbd_version(root);
    /* It is taken first, so that a change while the programs run is seen by the next check. */
    const uint64_t now = fingerprint(root, newest.name, loaded, reason);
    Swarm__V1__NodeSoftware *s;

    if (now != state->fingerprint)
        state->retry_checks = 0;
    else if (state->retry_checks == 0 || ++state->checks_since < state->retry_checks)
        return NULL;
    s = pb_new(&swarm__v1__node_software__descriptor);
    s->haproxy = programs_describe(root, PROGRAM_HAPROXY);
    s->restic = programs_describe(root, PROGRAM_RESTIC);
    s->drbd_utils = programs_describe(root, PROGRAM_DRBDADM);
    s->drbd = describe_drbd(root, loaded);
    if (reason != NULL)
        s->reboot_reason = sw_steal(reason);
    if (newest.name[0] != '\0') {
        pb_set_string(&s->next_kernel, newest.name);
        s->next_kernel_drbd = kernel_drbd(root, newest.name);
    }
    state->fingerprint = now;
    state->checks_since = 0;
    state->retry_checks =
        has_error(s) ? SW_MIN(SW_MAX(2 * state->retry_checks, 1u), RETRY_CHECKS_MAX) : 0;
    return s;
}
