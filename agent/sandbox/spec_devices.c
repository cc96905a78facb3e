/* SPDX-License-Identifier: Apache-2.0
 * spec_devices.c - resolves --device and block I/O limits from paths to device numbers. */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "agent/sandbox/spec_parts.h"
#include "common/base/alloc.h"
#include "common/base/user_ns.h"

#define DEPTH_MAX 8 /* directory levels searched below a --device directory */

struct nodes { /* the requested device nodes; @s owns @v */
    struct spec_scratch *s;
    struct container_device *v;
    size_t n, cap;
};

static void add_node(struct nodes *l, const struct container_device *d)
{
    if (l->n == l->cap) {
        size_t cap = 2 * l->cap + 32;
        struct container_device *more = spec_scratch_keep(l->s, sw_calloc(cap, sizeof(*more)));

        if (l->n > 0)
            memcpy(more, l->v, l->n * sizeof(*more));
        l->v = more;
        l->cap = cap;
    }
    l->v[l->n++] = *d;
}

static bool is_node(const struct stat *st)
{
    return S_ISCHR(st->st_mode) || S_ISBLK(st->st_mode);
}

/* Add every device node below a directory, as for "--device /dev/snd". */
static void add_directory(struct nodes *l, const char *source, const char *target,
                          const char *permissions, int depth)
{
    DIR *d = opendir(source);
    const struct dirent *e;

    while (d != NULL && (e = readdir(d)) != NULL) {
        char *from;
        char *to;
        struct stat st;

        if (e->d_name[0] == '.')
            continue;
        from = spec_scratch_keep(l->s, sw_asprintf("%s/%s", source, e->d_name));
        to = spec_scratch_keep(l->s, sw_asprintf("%s/%s", target, e->d_name));
        if (lstat(from, &st) < 0)
            continue;
        if (S_ISDIR(st.st_mode) && depth < DEPTH_MAX)
            add_directory(l, from, to, permissions, depth + 1);
        else if (is_node(&st))
            add_node(l, &(struct container_device){
                            .source = from, .target = to, .permissions = permissions });
    }
    if (d != NULL)
        (void)closedir(d);
}

static int find_nodes(struct nodes *l, const struct container_spec *spec, struct sw_err *err)
{
    for (size_t i = 0; i < spec->devices_len; i++) {
        const struct container_device *d = &spec->devices[i];
        const char *target = d->target != NULL ? d->target : d->source;
        const char *permissions = d->permissions != NULL ? d->permissions : "rwm";
        struct container_device node = *d;
        size_t before = l->n;
        struct stat st;
        int e = stat(d->source, &st) < 0 ? errno : 0;

        if (spec->privileged && strcmp(d->source, target) == 0)
            continue; /* a privileged container has all host devices anyway */
        if (strspn(permissions, "rwm") != strlen(permissions))
            return sw_err_set(err, SW_E_INVALID, "bad mode specified: %s", permissions);
        if (sw_in_user_ns() && !spec->privileged &&
            (strchr(permissions, 'r') == NULL || strchr(permissions, 'w') == NULL))
            return sw_err_set(err, SW_E_INVALID,
                              "cannot restrict the device %s to \"%s\"; this node runs in a user "
                              "namespace, where no device policy can be set: use \"rw\", and "
                              "restrict the device on the host",
                              d->source, permissions);
        node.target = target;
        node.permissions = permissions;
        if (e == 0 && S_ISDIR(st.st_mode))
            add_directory(l, d->source, target, permissions, 0);
        else if (e == 0 && is_node(&st))
            add_node(l, &node);
        if (l->n == before)
            return sw_err_set(err, SW_E_INVALID,
                              "error gathering device information while adding custom device "
                              "\"%s\": %s",
                              d->source,
                              e == 0 || e == ENOTDIR ? "not a device node"
                                                     : "no such file or directory");
    }
    return 0;
}

static bool is_rule(const char *rule)
{
    char type;
    char major[12];
    char minor[12];
    char permissions[4];
    int end = 0;

    return sscanf(rule, "%c %11[0-9*]:%11[0-9*] %3[rwm]%n", &type, major, minor, permissions,
                  &end) == 4 &&
           strchr("abc", type) != NULL && rule[end] == '\0';
}

int spec_put_devices(struct spec_scratch *s, const struct container_spec *spec,
                     Swarm__V1__ShimSpec *m, struct sw_err *err)
{
    struct nodes l = { .s = s };
    size_t more;
    char **given = spec_texts(spec->device_rules, &more);
    char **rules;

    if (find_nodes(&l, spec, err) < 0)
        return err->code;
    rules = spec_scratch_keep(s, sw_calloc(l.n + more + 1, sizeof(*rules)));
    m->devices = spec_scratch_array(s, l.n, sizeof(**m->devices));
    m->device_rules = rules;
    if (spec->privileged)
        rules[m->n_device_rules++] = spec_text("a");
    for (size_t i = 0; i < l.n; i++) {
        const struct container_device *d = &l.v[i];
        struct stat st = { 0 };

        (void)stat(d->source, &st);
        swarm__v1__shim_device__init(m->devices[i]);
        m->devices[i]->source = spec_text(d->source);
        m->devices[i]->target = spec_text(d->target);
        m->devices[i]->permissions = spec_text(d->permissions);
        m->devices[i]->mode = d->mode;
        m->devices[i]->uid_set = d->uid_set;
        m->devices[i]->uid = d->uid;
        m->devices[i]->gid_set = d->gid_set;
        m->devices[i]->gid = d->gid;
        m->n_devices++;
        if (spec->privileged)
            continue;
        rules[m->n_device_rules++] =
            spec_scratch_keep(s, sw_asprintf("%c %u:%u %s", S_ISCHR(st.st_mode) ? 'c' : 'b',
                                             major(st.st_rdev), minor(st.st_rdev), d->permissions));
    }
    for (size_t i = 0; i < more; i++) {
        if (!is_rule(given[i]))
            return sw_err_set(err, SW_E_INVALID, "invalid device cgroup rule format: '%s'",
                              given[i]);
        if (!spec->privileged)
            rules[m->n_device_rules++] = given[i];
    }
    return 0;
}

/* ---- limits ---------------------------------------------------------------------------------- */

static int put_block_limits(struct spec_scratch *s, const struct container_resources *in,
                            Swarm__V1__ShimResources *out, struct sw_err *err)
{
    out->block_limits = spec_scratch_array(s, in->block_limits_len, sizeof(**out->block_limits));
    for (size_t i = 0; i < in->block_limits_len; i++) {
        const struct container_block_limit *b = &in->block_limits[i];
        Swarm__V1__ShimBlockLimit *to = out->block_limits[i];
        struct stat st;

        if (stat(b->device, &st) < 0)
            return sw_err_set(err, SW_E_INVALID, "stat %s: no such file or directory", b->device);
        if (!S_ISBLK(st.st_mode))
            return sw_err_set(err, SW_E_INVALID, "%s is not a block device", b->device);
        swarm__v1__shim_block_limit__init(to);
        to->what = b->what;
        to->value = b->value;
        to->device =
            spec_scratch_keep(s, sw_asprintf("%u:%u", major(st.st_rdev), minor(st.st_rdev)));
        out->n_block_limits++;
    }
    return 0;
}

int spec_put_resources(struct spec_scratch *s, const struct container_resources *in,
                       Swarm__V1__ShimResources *out, struct sw_err *err)
{
    swarm__v1__shim_resources__init(out);
    out->nano_cpus = in->nano_cpus;
    out->memory_bytes = in->memory_bytes;
    out->memory_swap_bytes = in->memory_swap_bytes;
    out->memory_low_bytes = in->memory_low_bytes;
    out->swappiness_set = in->swappiness_set;
    out->swappiness = in->swappiness;
    out->pids = in->pids;
    out->cpu_shares = in->cpu_shares;
    out->cpu_period_us = in->cpu_period_us;
    out->cpu_quota_us = in->cpu_quota_us;
    out->cpuset_cpus = spec_text(in->cpuset_cpus);
    out->cpuset_mems = spec_text(in->cpuset_mems);
    out->oom_kill_disable = in->oom_kill_disable;
    out->block_weight = in->block_weight;
    return put_block_limits(s, in, out, err);
}
