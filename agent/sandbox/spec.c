/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/sandbox/spec.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <swarm/v1/shim.pb-c.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/sandbox/core/caps.h"
#include "agent/sandbox/core/rootfs.h"
#include "agent/sandbox/core/ulimit.h"
#include "agent/sandbox/core/wire.h"
#include "agent/sandbox/files.h"
#include "agent/sandbox/host.h"
#include "agent/sandbox/seccomp.h"
#include "agent/sandbox/spec_parts.h"
#include "agent/sandbox/spec_tmpfs.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/io/file.h"
#include "proto/pb.h"

void *spec_scratch_keep(struct spec_scratch *s, void *p)
{
    pb_add(&s->len, &s->blocks, p);
    return p;
}

void *spec_scratch_array(struct spec_scratch *s, size_t n, size_t size)
{
    void **p = n != 0 ? spec_scratch_keep(s, sw_calloc(n, sizeof(*p))) : NULL;
    char *items = n != 0 ? spec_scratch_keep(s, sw_calloc(n, size)) : NULL;

    for (size_t i = 0; i < n; i++)
        p[i] = items + i * size;
    return p;
}

static void spec_scratch_fini(struct spec_scratch *s)
{
    for (size_t i = 0; i < s->len; i++)
        sw_free(s->blocks[i]);
    sw_free(s->blocks);
}

char *spec_text(const char *s)
{
    return (char *)(uintptr_t)(s != NULL ? s : "");
}

char **spec_texts(const char *const *list, size_t *n)
{
    *n = 0;
    while (list != NULL && list[*n] != NULL)
        (*n)++;
    return (char **)(uintptr_t)list;
}

/* ---- parts of the message ---- */

static int check_id(const char *id, struct sw_err *err)
{
    size_t n = id != NULL ? strspn(id, "0123456789abcdef") : 0;

    if (n != CONTAINER_ID_CHARS || id[n] != '\0')
        return sw_err_set(err, SW_E_INVALID, "invalid container id");
    return 0;
}

size_t spec_path_depth(const char *path)
{
    size_t n = 0;

    for (const char *p = path; *p != '\0'; p++)
        n += *p == '/' && p[1] != '/' && p[1] != '\0';
    return n;
}

/* Parents before children, otherwise as given. */
static void sort_mounts(Swarm__V1__ShimMount **m, size_t n)
{
    for (size_t i = 1; i < n; i++)
        for (size_t j = i;
             j > 0 && spec_path_depth(m[j]->target) < spec_path_depth(m[j - 1]->target); j--) {
            Swarm__V1__ShimMount *t = m[j];

            m[j] = m[j - 1];
            m[j - 1] = t;
        }
}

static int put_mount(struct spec_scratch *s, const struct container_mount *in,
                     Swarm__V1__ShimMount *out, struct sw_err *err)
{
    swarm__v1__shim_mount__init(out);
    if (in->target == NULL || in->target[0] != '/')
        return sw_err_set(err, SW_E_INVALID,
                          "invalid mount config for type \"%s\": invalid mount path: '%s' mount "
                          "path must be absolute",
                          in->type == CONTAINER_MOUNT_TMPFS ? "tmpfs" : "bind",
                          spec_text(in->target));
    if (spec_path_depth(in->target) == 0)
        return sw_err_set(err, SW_E_INVALID, "invalid specification: destination can't be '/'");
    out->target = spec_text(in->target);
    out->read_only = in->read_only;
    if (in->type == CONTAINER_MOUNT_TMPFS) {
        struct spec_tmpfs t;

        if (spec_tmpfs_parse(in, &t, err) < 0)
            return err->code;
        out->tmpfs = true;
        out->flags = t.attrs;
        out->options = spec_scratch_keep(s, sw_strdup(t.options));
        return 0;
    }
    out->copy_up = in->copy_up;
    out->subpath = spec_text(in->subpath);
    out->subpath_optional = in->subpath_optional;
    if (in->type == CONTAINER_MOUNT_IMAGE) {
        out->layers = spec_texts(in->layers, &out->n_layers);
        out->upper = spec_text(in->upper);
        out->source = spec_text(in->source);
        return 0;
    }
    if (in->type == CONTAINER_MOUNT_FS) {
        out->fs_type = spec_text(in->fs_type);
        out->source = spec_text(in->source);
        out->options = spec_text(in->fs_options);
        out->share_lock = spec_text(in->share_lock);
        return 0;
    }
    if (in->source == NULL || in->source[0] != '/')
        return sw_err_set(err, SW_E_INVALID,
                          "invalid mount config for type \"bind\": invalid mount path: '%s' mount "
                          "path must be absolute",
                          spec_text(in->source));
    /* The shim checks that the source exists, because that can block on a file server. */
    out->source = spec_text(in->source);
    out->flags = in->attrs;
    out->non_recursive = in->non_recursive;
    out->read_only_top = in->read_only_top;
    out->keep_owners = in->keep_owners;
    out->create_source = in->create_source;
    out->propagation = spec_text(in->propagation);
    return 0;
}

/* In-memory files are mounted last, so that no volume hides them. */
static int put_files(struct spec_scratch *s, const struct container_spec *spec,
                     Swarm__V1__ShimSpec *m, struct sw_err *err)
{
    for (size_t i = 0; i < spec->files_len; i++) {
        Swarm__V1__ShimMount *out = m->mounts[m->n_mounts];
        const char *target = spec->files[i].target;

        if (target == NULL || *target == '\0' || (*target == '/' && spec_path_depth(target) == 0))
            return sw_err_set(err, SW_E_INVALID, "invalid target of a file: '%s'",
                              spec_text(target));
        swarm__v1__shim_mount__init(out);
        out->target = spec_text(target);
        out->read_only = true;
        out->file = spec_scratch_keep(s, sw_asprintf(FILES_NAME, i));
        m->n_mounts++;
    }
    return 0;
}

static int put_mounts(struct spec_scratch *s, const struct container_spec *spec,
                      Swarm__V1__ShimSpec *m, struct sw_err *err)
{
    m->mounts = spec_scratch_array(s, spec->mounts_len + spec->files_len, sizeof(**m->mounts));
    for (size_t i = 0; i < spec->mounts_len; i++) {
        if (put_mount(s, &spec->mounts[i], m->mounts[i], err) < 0)
            return err->code;
        for (size_t j = 0; j < i; j++)
            if (strcmp(m->mounts[j]->target, m->mounts[i]->target) == 0)
                return sw_err_set(err, SW_E_INVALID, "Duplicate mount point: %s",
                                  m->mounts[i]->target);
    }
    m->n_mounts = spec->mounts_len;
    sort_mounts(m->mounts, m->n_mounts);
    return put_files(s, spec, m, err);
}

static int put_ulimits(struct spec_scratch *s, const struct container_spec *spec,
                       Swarm__V1__ShimSpec *m, struct sw_err *err)
{
    m->rlimits = spec_scratch_array(s, spec->ulimits_len, sizeof(**m->rlimits));
    for (size_t i = 0; i < spec->ulimits_len; i++) {
        const struct container_ulimit *u = &spec->ulimits[i];
        int resource = ulimit_resource(u->name);

        if (resource < 0)
            return sw_err_set(err, SW_E_INVALID, "invalid ulimit type: %s", u->name);
        if (u->hard != -1 && (u->soft == -1 || u->soft > u->hard))
            return sw_err_set(err, SW_E_INVALID,
                              "ulimit soft limit must be less than or equal to hard limit: %lld > "
                              "%lld",
                              (long long)u->soft, (long long)u->hard);
        swarm__v1__shim_rlimit__init(m->rlimits[i]);
        m->rlimits[i]->resource = (uint32_t)resource;
        m->rlimits[i]->soft = u->soft < 0 ? RLIM_INFINITY : (uint64_t)u->soft;
        m->rlimits[i]->hard = u->hard < 0 ? RLIM_INFINITY : (uint64_t)u->hard;
    }
    m->n_rlimits = spec->ulimits_len;
    return 0;
}

/* In a name "." and "/" stand for each other: what becomes an empty, "." or ".." part of the path
 * would lead out of the namespace's folder, to the host's own parameters. */
static bool is_plain_sysctl(const char *key)
{
    for (const char *p = key;; p++) {
        size_t len = strcspn(p, ".");

        if (len == 0 || strncmp(p, "//", SW_MAX(len, 2)) == 0 || (len == 1 && *p == '/'))
            return false;
        for (size_t i = 0; i < len; i++)
            if (strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-/", p[i]) ==
                NULL)
                return false;
        p += len;
        if (*p == '\0')
            return true;
    }
}

/* Parameters that belong to a namespace the container has for itself; others are the host's. */
static int check_sysctl(const struct container_spec *spec, const char *key, struct sw_err *err)
{
    static const char *const ipc[] = { "kernel.msgmax", "kernel.msgmnb",         "kernel.msgmni",
                                       "kernel.sem",    "kernel.shmall",         "kernel.shmmax",
                                       "kernel.shmmni", "kernel.shm_rmid_forced" };
    bool own = false;

    if (!is_plain_sysctl(key))
        return sw_err_set(err, SW_E_INVALID, "invalid sysctl name: \"%s\"", key);
    if (strncmp(key, "net.", 4) == 0 || strncmp(key, "net/", 4) == 0)
        own = spec->net_ns != CONTAINER_NS_HOST;
    else if (strncmp(key, "fs.mqueue.", 10) == 0)
        own = spec->ipc_ns != CONTAINER_NS_HOST;
    else if (strcmp(key, "kernel.domainname") == 0)
        own = spec->uts_ns != CONTAINER_NS_HOST;
    else
        for (size_t i = 0; i < SW_ARRAY_LEN(ipc); i++)
            own |= strcmp(key, ipc[i]) == 0 && spec->ipc_ns != CONTAINER_NS_HOST;
    return own ? 0
               : sw_err_set(err, SW_E_INVALID,
                            "sysctl \"%s\" is not in a separate kernel namespace", key);
}

static int put_sysctls(struct spec_scratch *s, const struct container_spec *spec,
                       Swarm__V1__ShimSpec *m, struct sw_err *err)
{
    m->sysctls = spec_scratch_array(s, spec->sysctls_len, sizeof(**m->sysctls));
    for (size_t i = 0; i < spec->sysctls_len; i++) {
        if (check_sysctl(spec, spec->sysctls[i].key, err) < 0)
            return err->code;
        swarm__v1__shim_pair__init(m->sysctls[i]);
        m->sysctls[i]->key = spec_text(spec->sysctls[i].key);
        m->sysctls[i]->value = spec_text(spec->sysctls[i].value);
    }
    m->n_sysctls = spec->sysctls_len;
    return 0;
}

static int put_confinement(struct container_host *host, const struct container_spec *spec,
                           Swarm__V1__ShimSpec *m, struct sw_buf *program, struct sw_err *err)
{
    const struct sw_buf *filter = program;
    int r;

    r = caps_compute(spec->cap_add, spec->cap_drop, &m->capabilities, err);
    if (r < 0)
        return r;
    if (spec->privileged)
        m->capabilities = caps_available();
    m->privileged = spec->privileged;
    m->no_new_privs = spec->no_new_privs;
    m->unmask = spec->unmask;
    m->has_masked_paths = spec->masked_paths != NULL;
    m->masked_paths = spec_texts(spec->masked_paths, &m->n_masked_paths);
    m->has_readonly_paths = spec->readonly_paths != NULL;
    m->readonly_paths = spec_texts(spec->readonly_paths, &m->n_readonly_paths);
    if (spec->seccomp == CONTAINER_SECCOMP_UNCONFINED ||
        (spec->privileged && spec->seccomp == CONTAINER_SECCOMP_DEFAULT))
        return 0;
    if (spec->seccomp == CONTAINER_SECCOMP_CUSTOM && spec->seccomp_profile == NULL)
        return sw_err_set(err, SW_E_INVALID, "Decoding seccomp profile failed: no profile");
    if (spec->seccomp == CONTAINER_SECCOMP_CUSTOM)
        r = seccomp_compile(spec->seccomp_profile, m->capabilities, program, &m->seccomp_flags,
                            err);
    else
        r = host_filter(host, m->capabilities, &filter, err);
    if (r < 0)
        return r;
    m->seccomp.data = filter->data;
    m->seccomp.len = filter->len;
    return 0;
}

static int put_isolation(struct spec_scratch *s, const struct container_host *host,
                         const struct container_spec *spec, Swarm__V1__ShimSpec *m,
                         struct sw_err *err)
{
    struct container_isolation given;

    if (host_isolation(host, spec, &given, err) < 0)
        return err->code;
    m->apparmor = spec_scratch_keep(s, sw_strdup(given.apparmor));
    if (given.ids.count == 0)
        return 0;
    m->ids = spec_scratch_keep(s, sw_malloc(sizeof(*m->ids)));
    swarm__v1__shim_ids__init(m->ids);
    m->ids->uid = given.ids.uid;
    m->ids->gid = given.ids.gid;
    m->ids->count = given.ids.count;
    return 0;
}

static void put_hooks(struct spec_scratch *s, const struct container_spec *spec,
                      Swarm__V1__ShimSpec *m)
{
    m->hooks = spec_scratch_array(s, spec->hooks_len, sizeof(**m->hooks));
    for (size_t i = 0; i < spec->hooks_len; i++) {
        Swarm__V1__ShimHook *h = m->hooks[m->n_hooks++];

        swarm__v1__shim_hook__init(h);
        h->path = spec_text(spec->hooks[i].path);
        h->argv = spec_texts(spec->hooks[i].argv, &h->n_argv);
        h->env = spec_texts(spec->hooks[i].env, &h->n_env);
        h->timeout_s = spec->hooks[i].timeout_s;
    }
}

static void put_process(const struct container_spec *spec, Swarm__V1__ShimSpec *m)
{
    m->argv = spec_texts(spec->argv, &m->n_argv);
    m->env = spec_texts(spec->env, &m->n_env);
    m->groups = spec_texts(spec->groups, &m->n_groups);
    m->cwd = spec_text(spec->cwd != NULL && spec->cwd[0] != '\0' ? spec->cwd : "/");
    m->folders = spec_texts(spec->folders, &m->n_folders);
    m->user = spec_text(spec->user);
    m->tty = spec->tty;
    m->open_stdin = spec->open_stdin;
    m->init = spec->init;
    m->stop_signal = spec->stop_signal;
    m->stop_grace_ms = spec->stop_grace_ms < 0 ? CONTAINER_GRACE_MS : spec->stop_grace_ms;
    m->tty_rows = spec->tty_rows;
    m->tty_cols = spec->tty_cols;
    m->oom_score_adj_set = spec->oom_score_adj_set;
    m->oom_score_adj = spec->oom_score_adj;
    m->log_bytes = spec->log_bytes != 0 ? spec->log_bytes : CONTAINER_LOG_BYTES;
    m->log_files = spec->log_files != 0 ? spec->log_files : CONTAINER_LOG_FILES;
    m->log_none = spec->log_none;
    m->log_json = spec->log_json;
    m->log_attrs = spec_text(spec->log_attrs);
}

static void put_namespaces(const struct container_spec *spec, Swarm__V1__ShimSpec *m)
{
    /* the two enumerations have the same values, in the same order */
    m->net_ns = (Swarm__V1__ShimSpec__Ns)spec->net_ns;
    m->pid_ns = (Swarm__V1__ShimSpec__Ns)spec->pid_ns;
    m->ipc_ns = (Swarm__V1__ShimSpec__Ns)spec->ipc_ns;
    m->uts_ns = (Swarm__V1__ShimSpec__Ns)spec->uts_ns;
    m->cgroup_ns = (Swarm__V1__ShimSpec__Ns)spec->cgroup_ns;
    m->net_pid = spec->net_pid;
    m->pid_pid = spec->pid_pid;
    m->ipc_pid = spec->ipc_pid;
    m->no_shm = spec->no_shm;
}

/* ---- files ---- */

static int write_file(int dir, const char *name, mode_t mode, const void *p, size_t len,
                      struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr)
    int fd = openat(dir, name, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, mode);

    struct stat st;
    int r;

    if (fd < 0 || fstat(fd, &st) < 0)
        return sw_err_errno(err, errno, "write '%s'", name);
    if ((st.st_mode & 07777) != mode && fchmod(fd, mode) < 0)
        return sw_err_errno(err, errno, "write '%s'", name);
    r = sw_write_all(fd, p, len);
    return r < 0 ? sw_err_errno(err, -r, "write '%s'", name) : 0;
}

int spec_file(int dir, const char *name, const char *content, struct sw_err *err)
{
    return write_file(dir, name, 0644, content, strlen(content), err);
}

static int put_names(struct spec_scratch *s, const struct container_spec *spec, int dir,
                     Swarm__V1__ShimSpec *m, struct sw_err *err)
{
    const char *line = spec->hostname_file;
    int r = 0;

    m->hostname = spec->hostname != NULL && spec->hostname[0] != '\0'
                      ? spec_text(spec->hostname)
                      : spec_scratch_keep(s, sw_strndup(spec->id, 12));
    m->domainname = spec_text(spec->domainname);
    if (line == NULL)
        line = spec_scratch_keep(s, sw_asprintf("%s\n", m->hostname));
    m->inject_hostname = line[0] != '\0';
    m->inject_hosts = spec->hosts != NULL;
    m->inject_resolv_conf = spec->resolv_conf != NULL;
    if (m->inject_hostname)
        r = spec_file(dir, "hostname", line, err);
    if (r == 0 && m->inject_hosts)
        r = spec_file(dir, "hosts", spec->hosts, err);
    if (r == 0 && m->inject_resolv_conf)
        r = spec_file(dir, "resolv.conf", spec->resolv_conf, err);
    return r;
}

/* Lowest comes the skeleton, unless the image is too tall, or its files would be seen: what is not
 * mounted over is to stay as the image has it. */
static void put_layers(struct spec_scratch *s, const struct container_host *host,
                       const struct container_spec *spec, Swarm__V1__ShimSpec *m)
{
    char **all;

    m->lower = spec_texts(spec->lower, &m->n_lower);
    if (host->skeleton == NULL || m->n_lower == 0 || m->n_lower >= ROOTFS_LAYERS_MAX ||
        !m->inject_hostname || !m->inject_hosts || !m->inject_resolv_conf ||
        access(host->skeleton, F_OK) < 0)
        return;
    all = spec_scratch_keep(s, sw_calloc(m->n_lower + 1, sizeof(*all)));
    all[0] = host->skeleton;
    memcpy(all + 1, m->lower, m->n_lower * sizeof(*all));
    m->lower = all;
    m->n_lower++;
}

int spec_write(struct container_host *host, const struct container_spec *spec, int dir,
               struct sw_err *err)
{
    Swarm__V1__ShimSpec m = SWARM__V1__SHIM_SPEC__INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf program = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    Swarm__V1__ShimResources res;
    SW_CLEANUP(spec_scratch_fini) struct spec_scratch s = { 0 };
    size_t len;

    if (check_id(spec->id, err) < 0)
        return err->code;
    if (spec->argv == NULL || spec->argv[0] == NULL)
        return sw_err_set(err, SW_E_INVALID, "No command specified");
    m.id = spec_text(spec->id);
    m.bundle = spec_text(spec->bundle);
    m.upper = spec_text(spec->upper);
    m.work = spec_text(spec->work);
    m.read_only = spec->read_only;
    m.sync_upper = !spec->volatile_upper;
    m.shm_bytes = spec->shm_bytes != 0 ? spec->shm_bytes : CONTAINER_SHM_BYTES;
    m.cgroup_root = host->cgroup_root;
    m.cgroup_parent =
        spec->cgroup_parent != NULL ? spec_text(spec->cgroup_parent) : host->cgroup_parent;
    m.node_cgroup = host->cgroup_parent;
    m.boot_id = host->boot_id;
    m.resources = &res;
    put_process(spec, &m);
    put_namespaces(spec, &m);
    put_hooks(&s, spec, &m);
    if (spec_put_resources(&s, &spec->resources, &res, err) < 0 ||
        put_mounts(&s, spec, &m, err) < 0 || put_ulimits(&s, spec, &m, err) < 0 ||
        put_sysctls(&s, spec, &m, err) < 0 || spec_put_devices(&s, spec, &m, err) < 0 ||
        put_confinement(host, spec, &m, &program, err) < 0 ||
        put_isolation(&s, host, spec, &m, err) < 0 || put_names(&s, spec, dir, &m, err) < 0)
        return err->code;
    put_layers(&s, host, spec, &m);
    len = swarm__v1__shim_spec__get_packed_size(&m);
    if (len > WIRE_SPEC_MAX || pb_pack(&m, &out) < 0)
        return sw_err_set(err, len > WIRE_SPEC_MAX ? SW_E_INVALID : -ENOMEM,
                          "write container specification of %zu bytes", len);
    return write_file(dir, WIRE_SPEC, 0600, out.data, out.len, err);
}

Swarm__V1__ShimSpec *spec_read(const char *bundle)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" WIRE_SPEC, bundle);
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct sw_err err;

    if (sw_file_read(path, WIRE_SPEC_MAX, &b, &err) != 0)
        return NULL;
    return swarm__v1__shim_spec__unpack(NULL, b.len, b.data);
}

bool spec_is_of_this_boot(const struct container_host *host, const char *bundle)
{
    Swarm__V1__ShimSpec *m = spec_read(bundle);
    bool same;

    /* An unreadable file was damaged by a power failure. */
    same = m != NULL && strcmp(m->boot_id, host->boot_id) == 0;
    if (m != NULL)
        swarm__v1__shim_spec__free_unpacked(m, NULL);
    return same;
}
