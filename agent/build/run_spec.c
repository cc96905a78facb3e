/* SPDX-License-Identifier: Apache-2.0
 * run_spec.c - the command line and the container configuration of a RUN. */
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "agent/build/priv.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/dockerfile/config.h"
#include "common/dockerfile/env_index.h"
#include "proto/pb.h"

/* ---- the command ----------------------------------------------------------------------------- */

#define PROGRAMS "/dev/pipes/" /* where BuildKit puts here-document scripts */

/* If the whole command is "<<EOF", the document is the shell's script, or a program of its own if
 * it starts with "#!". Otherwise the shell receives the command with its here-documents inline.
 * Release the result with sw_free(). */
static char *with_documents(const struct instruction *in)
{
    const char *line = in->args.v[0];
    const struct here_document *first = &in->docs[0];
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    if (in->n_docs == 1 && strncmp(line, "<<", 2) == 0 && strpbrk(line, " \t;|&>") == NULL)
        return strncmp(first->text, "#!", 2) == 0 ? sw_asprintf(PROGRAMS "%s", first->name)
                                                  : sw_strdup(first->text);
    sw_buf_puts(&b, line);
    for (size_t i = 0; i < in->n_docs; i++)
        sw_buf_printf(&b, "\n%s%s", in->docs[i].text, in->docs[i].name);
    return sw_allocated(sw_buf_steal(&b));
}

/* The value of RUN --network, or NULL if the step uses the network of the build. */
static const char *own_network(const struct stage_work *w)
{
    const char *own = instruction_flag(&w->in, "network");

    return own != NULL && strcmp(own, "default") != 0 ? own : NULL;
}

/* These settings can change the result of a command; resource limits cannot. */
static void add_settings_to_key(struct stage_work *w)
{
    const struct build_options *o = &w->b->o;
    const char *network = json_string_value(json_object_get(o->host_config, "NetworkMode"));
    const json_t *hosts = json_object_get(o->host_config, "ExtraHosts");

    if (own_network(w) == NULL && network != NULL && strcmp(network, "default") != 0 &&
        strcmp(network, "bridge") != 0)
        cache_key_add(w->key, network);
    for (size_t i = 0; i < json_array_size(hosts); i++)
        cache_key_add(w->key, json_string_value(json_array_get(hosts, i)));
    if (o->hostname != NULL)
        cache_key_add(w->key, o->hostname);
    if (instruction_flag(&w->in, "mount") != NULL && !run_mounts_keep_stubs(w->b))
        cache_key_add(w->key, "no mount points");
}

int run_command(struct stage_work *w, struct sw_err *err)
{
    char *text;

    if (json_array_size(build_layers(w->image)) == 0)
        return sw_err_set(err, SW_E_INVALID,
                          "RUN: the image has no files yet, so no command can be run");
    if (w->in.n_docs > 0) {
        char *whole = with_documents(&w->in);

        if (!sw_text_is_utf8(whole)) {
            sw_free(whole);
            return sw_err_set(err, SW_E_INVALID, "RUN: its here-document is " SW_TEXT_NOT_UTF8);
        }
        sw_free(w->in.args.v[0]);
        w->in.args.v[0] = whole;
    }
    json_decref(w->command);
    w->command = config_command(w->image, &w->in);
    text = json_dumps(w->command, JSON_COMPACT);
    if (text == NULL)
        return config_invalid(err);
    cache_key_add(w->key, text);
    free(text); /* allocated by jansson */
    add_settings_to_key(w);
    return 0;
}

static int keep_program(struct stage_work *w, struct sw_err *err)
{
    const struct here_document *d = &w->in.docs[0];
    const struct container_file f = {
        .target = w->in.args.v[0], .data = d->text, .len = strlen(d->text), .mode = 0755
    };

    return run_files_add(&w->files, &f, err);
}

char *run_command_text(const struct stage_work *w)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    for (size_t i = 0; i < json_array_size(w->command); i++)
        sw_buf_printf(&text, i > 0 ? " %s" : "%s",
                      json_string_value(json_array_get(w->command, i)));
    return sw_allocated(sw_buf_steal(&text));
}

/* ---- the container --------------------------------------------------------------------------- */

/* Proxy build arguments reach every command without an ARG and are not part of the cache key. Both
 * spellings are set, because programs differ in which one they read. */
static void add_proxies(const struct sw_strs *args, struct sw_strs *out)
{
    for (size_t i = 0; i < args->n; i++) {
        for (int upper = 1; upper >= 0 && build_arg_is_proxy(args->v[i]); upper--) {
            char *pair = sw_strdup(args->v[i]);

            for (char *c = pair; *c != '='; c++)
                *c = (char)(upper ? toupper((unsigned char)*c) : tolower((unsigned char)*c));
            sw_strs_take(out, pair);
        }
    }
}

/* Sets each variable once, to its last value. */
static void set_env(const struct stage_work *w, Swarm__V1__ContainerSpec *c)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs all = { 0 };
    SW_CLEANUP(env_index_fini) struct env_index last = { 0 };

    add_proxies(&w->b->o.args, &all);
    build_variables(w, &all);

    for (size_t i = 0; i < all.n; i++)
        env_index_set(&last, all.v[i], i);
    for (size_t i = 0; i < all.n; i++)
        if (env_index_get(&last, all.v[i]) == i)
            pb_add(&c->n_env, &c->env, sw_strdup(all.v[i]));
}

static int fill_container(const struct stage_work *w, Swarm__V1__ContainerSpec *c,
                          struct sw_err *err)
{
    pb_set_string(&c->image, w->base);
    for (size_t i = 0; i < json_array_size(w->command); i++) {
        const char *word = json_string_value(json_array_get(w->command, i));

        if (word == NULL) /* from the "Shell" of the base image */
            return config_invalid(err);
        pb_add(&c->n_command, &c->command, sw_strdup(word));
    }
    if (w->b->o.hostname != NULL)
        pb_set_string(&c->hostname, w->b->o.hostname);
    set_env(w, c);
    pb_set_string(&c->dir, stage_config(w, "WorkingDir"));
    pb_set_string(&c->user, stage_config(w, "User"));
    c->health = pb_new(&swarm__v1__health_config__descriptor);
    pb_add(&c->health->n_test, &c->health->test, sw_strdup("NONE"));
    return 0;
}

static void join_network(const struct stage_work *w, Swarm__V1__ContainerConfig *s)
{
    const char *name = own_network(w);
    Swarm__V1__NetworkAttachment *a;

    if (name == NULL)
        return;
    while (s->n_networks > 0)
        pb_free(s->networks[--s->n_networks]);
    a = pb_new(&swarm__v1__network_attachment__descriptor);
    pb_add(&s->n_networks, &s->networks, a);
    a->kind = strcmp(name, "host") == 0 ? SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST
                                        : SWARM__V1__NETWORK_ATTACHMENT__KIND__NONE;
}

/* With the classic builder, the VOLUME directories exist while a command runs. */
static void add_folders(const struct stage_work *w, Swarm__V1__StandaloneOptions *o)
{
    json_t *volumes = json_object_get(json_object_get(w->image, "config"), "Volumes");
    const char *path;
    json_t *ignored;

    json_object_foreach(volumes, path, ignored)
    {
        if (*path == '/' && w->b->age == DOCKERFILE_CLASSIC)
            pb_add(&o->n_folders, &o->folders, sw_strdup(path));
    }
}

/* Starts from the limits and the network of the build. */
static Swarm__V1__ContainerConfig *new_config(const struct build *b)
{
    Swarm__V1__ContainerConfig *s = b->run_base != NULL
                                        ? pb_clone(b->run_base)
                                        : pb_new(&swarm__v1__container_config__descriptor);

    if (s->container == NULL)
        s->container = pb_new(&swarm__v1__container_spec__descriptor);
    if (s->options == NULL)
        s->options = pb_new(&swarm__v1__standalone_options__descriptor);
    if (s->log_driver == NULL)
        s->log_driver = pb_new(&swarm__v1__log_driver__descriptor);
    pb_set_string(&s->log_driver->name, "none");
    pb_set_string(&s->owner, "build"); /* no owner claims it after a restart */
    pb_free(sw_steal(s->restart));
    s->options->no_entrypoint = true; /* "commit" of a kept container takes the command as CMD */
    s->options->without_volumes = true;
    s->options->single_use = true;
    return s;
}

int run_spec(struct stage_work *w, Swarm__V1__ContainerConfig **out, struct sw_err *err)
{
    Swarm__V1__ContainerConfig *s = new_config(w->b);
    SW_CLEANUP(sw_free_ptr)
    char *name = sw_asprintf("build_%llx_%u", (unsigned long long)sw_now_ns(), w->report.id);
    int r = fill_container(w, s->container, err);

    pb_set_string(&s->name, name);
    add_folders(w, s->options);
    join_network(w, s);
    if (r == 0)
        r = run_mounts(w, s->container, err);
    if (r == 0 && w->in.n_docs == 1 &&
        strncmp(w->in.args.v[0], PROGRAMS, strlen(PROGRAMS)) == 0) /* set by with_documents() */
        r = keep_program(w, err);
    if (r != 0) {
        pb_free(s);
        return r;
    }
    *out = s;
    return 0;
}
