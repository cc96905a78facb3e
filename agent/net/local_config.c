/* SPDX-License-Identifier: Apache-2.0
 * local_config.c - config-only networks, which hold this node's settings for other networks.
 *
 * Such a network is a NetworkTable with the requested settings. It never reaches the kernel, so it
 * is kept apart from the other tables, in memory and in the file <key>.config. */
#include <dirent.h>
#include <errno.h>
#include <string.h>

#include "agent/net/local.h"
#include "agent/net/net_priv.h"
#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/io/file.h"
#include "common/log/log.h"
#include "common/rules/config_from.h"
#include "proto/pb.h"

#define SUFFIX         ".config"
#define FILE_BYTES_MAX ((size_t)16 << 20)

/* The table is in net.configs from the start of its creation to the start of its removal. */
struct config_job {
    struct net_job job;
    uint64_t key;
    char *path;
    struct sw_buf bytes;              /* to write */
    Swarm__V1__NetworkTable *removed; /* owned */
    net_local_cb done;
    void *arg;
};

static void job_fini(struct config_job *j)
{
    sw_free(j->path);
    sw_buf_fini(&j->bytes);
    pb_free(j->removed);
}

static struct config_job *job_new(const struct net *net, uint64_t key, net_local_cb done, void *arg)
{
    struct config_job *j = sw_calloc(1, sizeof(*j));

    j->key = key;
    j->done = done;
    j->arg = arg;
    j->path = sw_asprintf("%s/%llu" SUFFIX, net->save_dir, (unsigned long long)key);
    return j;
}

/* ---- create ---------------------------------------------------------------------------------- */

static void create_run(struct net_job *job)
{
    struct config_job *j = (struct config_job *)job;

    job->result = sw_dir_make_for(j->path, 0700, &job->err);
    if (job->result == 0)
        job->result = sw_file_write(j->path, j->bytes.data, j->bytes.len, 0600, &job->err);
}

static void create_done(struct net_job *job)
{
    struct config_job *j = (struct config_job *)job;
    const Swarm__V1__NetworkTable *t = sw_map_get(&job->net->configs, j->key);

    if (job->result < 0)
        pb_free(sw_map_del(&job->net->configs, j->key));
    else if (t == NULL)
        job->result = sw_err_set(&job->err, SW_E_NOT_FOUND,
                                 "the network was removed while it was being created");
    j->done(j->arg, job->result == 0 ? t : NULL, job->result == 0 ? NULL : &job->err);
    job_fini(j);
}

/* The driver is not known yet, so the settings are tried as those of a bridge network. */
static int check_settings(const Swarm__V1__NetworkTable *t, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkTable *copy = pb_clone(t);
    const struct net_local_taken nothing = { 0 };

    if (t->internal || t->local->attachable)
        return sw_err_set(err, SW_E_FORBIDDEN, "%s", NET_LOCAL_CONFIG_FIELDS);
    if (t->local->config_from[0] != '\0')
        return sw_err_set(err, SW_E_FORBIDDEN,
                          "a configuration network cannot depend on another configuration network");
    pb_set_string(&copy->local->driver, "bridge");
    return net_local_plan(copy, &nothing, err);
}

int net_config_create(struct net *net, Swarm__V1__NetworkTable *table, net_local_cb done, void *arg,
                      struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkTable *t = table;
    struct config_job *j;

    if (check_settings(t, err) < 0)
        return err->code;
    j = job_new(net, t->key, done, arg);
    pb_set_string(&t->local->driver, "null");
    pb_set_string(&t->local->ipam_driver, "default");
    if (pb_pack(t, &j->bytes) < 0) {
        job_fini(j);
        sw_free(j);
        return sw_err_set(err, -ENOMEM, "create a network");
    }
    sw_map_set(&net->configs, j->key, sw_steal(t));
    net_job_submit(net, &j->job, create_run, create_done);
    return 0;
}

/* ---- remove ---------------------------------------------------------------------------------- */

static void remove_run(struct net_job *job)
{
    job->result = sw_file_remove(((struct config_job *)job)->path, &job->err);
}

static void remove_done(struct net_job *job)
{
    struct config_job *j = (struct config_job *)job;

    if (job->result < 0) /* its file is still there */
        sw_map_set(&job->net->configs, j->key, sw_steal(j->removed));
    j->done(j->arg, NULL, job->result < 0 ? &job->err : NULL);
    job_fini(j);
}

int net_config_remove(struct net *net, const Swarm__V1__NetworkTable *t, net_local_cb done,
                      void *arg, struct sw_err *err)
{
    const struct net_table *user;
    struct config_job *j;

    for (size_t it = 0; (user = sw_map_next(&net->tables, &it)) != NULL;)
        if (user->msg->local != NULL && strcmp(user->msg->local->config_from, t->name) == 0)
            return sw_err_set(
                err, SW_E_FORBIDDEN,
                "error while removing network: configuration network \"%s\" is in use", t->name);
    j = job_new(net, t->key, done, arg);
    j->removed = sw_map_del(&net->configs, t->key);
    net_job_submit(net, &j->job, remove_run, remove_done);
    return 0;
}

/* ---- use ------------------------------------------------------------------------------------- */

static const Swarm__V1__LocalNetwork *find_config(const struct net *net, const char *name)
{
    const Swarm__V1__NetworkTable *t;

    for (size_t it = 0; (t = sw_map_next(&net->configs, &it)) != NULL;)
        if (strcmp(t->name, name) == 0)
            return t->local;
    return NULL;
}

int net_config_apply(const struct net *net, Swarm__V1__NetworkTable *t, struct sw_err *err)
{
    Swarm__V1__LocalNetwork *own = t->local;
    const Swarm__V1__LocalNetwork *config = find_config(net, own->config_from);
    Swarm__V1__LocalNetwork merged;

    if (own->n_subnets > 0 || own->n_ipam_options > 0 || own->ipv6 || own->ipv4_disabled)
        return sw_err_set(err, SW_E_FORBIDDEN, "%s", SW_CONFIG_FROM_SETTINGS);
    if (own->n_options > 0)
        return sw_err_set(err, SW_E_FORBIDDEN, "%s", SW_CONFIG_FROM_OPTIONS);
    if (config == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "configuration network \"%s\" does not exist",
                          own->config_from);
    merged = *config;
    merged.created_ns = own->created_ns;
    merged.driver = own->driver;
    merged.attachable = own->attachable;
    merged.config_only = false;
    merged.config_from = own->config_from;
    merged.swarm_scope = own->swarm_scope;
    if (own->n_labels > 0) {
        merged.n_labels = own->n_labels;
        merged.labels = own->labels;
    }
    t->local = pb_clone(&merged);
    pb_free(own);
    return 0;
}

/* ---- start and end --------------------------------------------------------------------------- */

static int load_one(struct net *net, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", net->save_dir, name);
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkTable *t = NULL;

    if (sw_file_read(path, FILE_BYTES_MAX, &bytes, err) < 0 ||
        pb_unpack(&swarm__v1__network_table__descriptor, bytes.data, bytes.len, &t, err) < 0)
        return err->code;
    if (t->local == NULL || !t->local->config_only || t->key != sw_uint_or(name, 0) ||
        sw_map_get(&net->configs, t->key) != NULL)
        return sw_err_set(err, SW_E_CORRUPT, "the file is damaged");
    sw_map_set(&net->configs, t->key, t);
    t = NULL;
    return 0;
}

void net_config_load(struct net *net)
{
    DIR *d = opendir(net->save_dir);
    const struct dirent *e;
    struct sw_err err;

    if (d == NULL)
        return;
    while ((e = readdir(d)) != NULL) {
        const char *suffix = e->d_name + strspn(e->d_name, "0123456789");

        if (strcmp(suffix, SUFFIX) == 0 && load_one(net, e->d_name, &err) < 0)
            log_warn("cannot load a config-only network path=%s/%s error=%s", net->save_dir,
                     e->d_name, err.msg);
    }
    closedir(d);
}

void net_config_free_all(struct net *net)
{
    Swarm__V1__NetworkTable *t;

    for (size_t it = 0; (t = sw_map_next(&net->configs, &it)) != NULL;)
        pb_free(t);
    sw_map_fini(&net->configs);
}
