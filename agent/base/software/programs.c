/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/base/software/programs.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/io/run.h"
#include "proto/pb.h"

#define TIMEOUT_MS    10000
#define OUTPUT_BYTES  16384
#define VERSION_BYTES 32
#define SYSTEM_PATH   "/usr/sbin:/usr/bin:/sbin:/bin:/usr/local/sbin"

/* The directories are those of agent/https/proxy, agent/storage/backup and agent/storage/replication. */
static const struct {
    const char *dirs; /* NULL: $PATH */
    const char *argv[5];
    const char *prefix; /* of the version in its output */
} programs[] = {
    /* Before version 2.4, the line begins with "HA-Proxy". */
    [PROGRAM_HAPROXY] = { "/usr/local/sbin:/usr/sbin:/usr/bin",
                          { "haproxy", "-v" },
                          "Proxy version " },
    [PROGRAM_RESTIC] = { NULL, { "restic", "version" }, "restic " },
    [PROGRAM_DRBDADM] = { SYSTEM_PATH, { "drbdadm", "--version" }, "DRBDADM_VERSION=" },
    [PROGRAM_MODINFO] = { SYSTEM_PATH, { "modinfo", "-F", "version", "drbd" }, "" },
};
static_assert(SW_ARRAY_LEN(programs) == PROGRAM_IDS, "one row per program");

char *programs_find(const char *root, enum program_id id)
{
    const char *dirs = programs[id].dirs != NULL ? programs[id].dirs : getenv("PATH");

    for (const char *dir = dirs != NULL ? dirs : "/usr/local/bin:/usr/bin"; *dir != '\0';
         dir += strspn(dir, ":")) {
        const size_t len = strcspn(dir, ":");
        SW_CLEANUP(sw_free_ptr)
        char *path = sw_asprintf("%s%.*s/%s", root, (int)len, dir, programs[id].argv[0]);

        if (*dir == '/' && access(path, X_OK) == 0)
            return sw_steal(path);
        dir += len;
    }
    return NULL;
}

char *programs_version_in(const char *text, const char *prefix)
{
    const char *start = strstr(text, prefix);
    size_t len;

    if (start == NULL)
        return NULL;
    start += strlen(prefix);
    len = strspn(start, "0123456789.");
    return len > 0 && len <= VERSION_BYTES && *start != '.' ? sw_strndup(start, len) : NULL;
}

Swarm__V1__NodeProgram *programs_describe(const char *root, enum program_id id)
{
    static const char *const env[] = { "PATH=" SYSTEM_PATH, "LC_ALL=C", NULL };
    Swarm__V1__NodeProgram *p = pb_new(&swarm__v1__node_program__descriptor);
    SW_CLEANUP(sw_free_ptr) char *path = programs_find(root, id);
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;
    const struct sw_run_options o = { .argv = programs[id].argv,
                                      .path = path,
                                      .env = env,
                                      .input_fd = -1,
                                      .output = &output,
                                      .max_bytes = OUTPUT_BYTES,
                                      .timeout_ms = TIMEOUT_MS };
    const char *name = programs[id].argv[0];
    struct sw_err err;
    char *version;
    int status;

    if (path == NULL)
        return p;
    p->installed = true;
    status = sw_run(&o, &err);
    version = status == 0 ? programs_version_in(sw_buf_str(&output), programs[id].prefix) : NULL;
    if (version != NULL)
        p->version = version;
    else if (status == SW_E_DEADLINE)
        p->error = sw_asprintf("%s did not end within %d seconds", name, TIMEOUT_MS / 1000);
    else if (status < 0)
        p->error = sw_asprintf("%s cannot be run: %s", name, strerror(-status));
    else if (status >= SW_RUN_SIGNALED)
        p->error = sw_asprintf("%s was ended by signal %d", name, status - SW_RUN_SIGNALED);
    else if (status > 0)
        p->error = sw_asprintf("%s failed with exit status %d", name, status);
    else
        p->error = sw_asprintf("%s printed no version", name);
    return p;
}
