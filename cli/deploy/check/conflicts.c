/* SPDX-License-Identifier: Apache-2.0
 * conflicts.c - changes in a stack file that cannot be applied to the objects that exist,
 * and keys that change an existing service although the file may be the same. */
#include <string.h>

#include "cli/base/text.h"
#include "cli/deploy/check/check.h"
#include "cli/spec/labels.h"
#include "cli/spec/ports.h"
#include "cli/stackfile/compare.h"
#include "common/json/spec_diff.h"
#include "common/rules/service/static_vip.h"

#define MOUNTS "TaskTemplate.ContainerSpec.Mounts"

static bool differ(const json_t *a, const json_t *b)
{
    json_auto_t *changes = spec_diff(a, b);

    return json_array_size(changes) > 0;
}

/* Docker's client does not compare the objects, so "docker" only warns. @text: owned. */
static void report(const struct deploy_plan *p, bool refuse, const char *kind, const char *name,
                   char *text)
{
    SW_CLEANUP(sw_free_ptr) char *key = cli_printf("%s %s", kind, name);
    const char *place = deploy_position(p->command, kind, name, "");

    if (refuse && p->command->mode->refuses_conflicts)
        deploy_refuse_at(p->command, kind, name, "%s %s", key, text);
    else
        compose_warn(&stack_world, "%s%s%s %.*s", place, *place != '\0' ? ": " : "", key,
                     (int)strcspn(text, "\n"), text);
    sw_free(text);
}

/* The value for the key "name" of a network that replaces @name. A literal one would make all stacks
 * of a project share the network. Release with sw_free(). */
static char *next_network_name(const struct deploy_plan *p, const char *name)
{
    size_t len = strlen(p->command->stack);
    bool scoped =
        p->command->mode->is_project && text_prefix(name, p->command->stack) && name[len] == '_';

    for (unsigned n = 2;; n++) {
        SW_CLEANUP(sw_free_ptr) char *next = cli_printf("%s-%u", name, n);

        if (json_object_get(p->cluster->networks, next) == NULL)
            return scoped ? cli_printf("${COMPOSE_PROJECT_NAME}%s", next + len) : sw_steal(next);
    }
}

static void check_network(const struct deploy_plan *p, const json_t *wanted)
{
    const char *name = js_str(wanted, "Name");
    const json_t *existing = json_object_get(p->cluster->networks, name);
    json_auto_t *changes = existing != NULL ? compare_network(existing, wanted) : NULL;
    SW_CLEANUP(sw_free_ptr) char *next = next_network_name(p, name);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const json_t *change;
    size_t i;

    json_array_foreach(changes, i, change)
    {
        sw_buf_puts(&text, i > 0 ? "; " : "");
        spec_diff_format(&text, change);
    }
    /* "stack rm" is no remedy: it deletes the files that only the cluster has. */
    if (text.len > 0)
        report(p, true, "network", name,
               cli_printf("exists and cannot be changed (%s)\n"
                          "  To move the services to a new network with these settings, give it "
                          "name: \"%s\"%s.\n"
                          "  To keep the network, write its present settings in the file.",
                          sw_buf_str(&text), next,
                          js_len(wanted, "IPAM.Config") > 0 ? ", and a subnet that is not in use"
                                                            : ""));
    else if (existing != NULL && differ(js_get(existing, "Labels"), js_get(wanted, "Labels")))
        report(p, false, "network", name, cli_strdup("exists and keeps its labels"));
}

struct volumes { /* each is by name */
    json_t
        *deployed; /* the VolumeOptions with which an existing service of the stack declares it */
    json_t *local; /* those on this manager; NULL until they are needed */
    json_t *checked;
};

static void volumes_fini(struct volumes *v)
{
    json_decref(v->deployed);
    json_decref(v->local);
    json_decref(v->checked);
}

static json_t *deployed_volumes(const struct deploy_plan *p)
{
    json_t *all = json_object();
    const json_t *service, *mount;
    const char *ignored;
    size_t i;

    json_object_foreach(p->cluster->services, ignored, service)
    {
        json_array_foreach(js_get(service, "Spec." MOUNTS), i, mount)
        {
            if (js_len(mount, "VolumeOptions.Labels") > 0 &&
                json_object_get(all, js_str(mount, "Source")) == NULL)
                json_object_set(all, js_str(mount, "Source"), js_get(mount, "VolumeOptions"));
        }
    }
    return all;
}

static int read_local_volumes(const struct deploy_plan *p, struct volumes *v, struct sw_err *err)
{
    json_auto_t *answer = NULL;
    json_t *volume;
    size_t i;

    v->local = json_object();
    if (cli_get(p->command->cli, "/volumes", &answer, err) < 0)
        return err->code;
    json_array_foreach(js_get(answer, "Volumes"), i, volume)
        json_object_set(v->local, js_str(volume, "Name"), volume);
    return 0;
}

static bool is_replicated(const json_t *volume_options)
{
    return js_is(volume_options, "DriverConfig.Name", "replicated");
}

/* The leader refuses a change of a deployed volume. It does not know the options of one that no service
 * mounts, but those on this manager can be inspected. They are not shown, because they may contain a
 * password. */
static void check_volume(const struct deploy_plan *p, const json_t *mount, const struct volumes *v)
{
    const char *name = js_str(mount, "Source");
    const json_t *options = js_get(mount, "VolumeOptions.DriverConfig.Options");
    const json_t *deployed = json_object_get(v->deployed, name);
    const json_t *local = json_object_get(v->local, name);
    /* A replicated volume can be converted and resized, and the manager says when that is needed. */
    bool differs = json_object_size(options) > 0 && js_len(local, "Options") > 0 &&
                   differ(js_get(local, "Options"), options) &&
                   !is_replicated(js_get(mount, "VolumeOptions")) && !is_replicated(deployed);

    if (differs && deployed == NULL)
        report(
            p, true, "volume", name,
            cli_printf(
                "exists with other driver_opts, which cannot be changed\n"
                "  To go on using it, write the options that \"swarm volume inspect %s\" shows.\n"
                "  To use the new options, give it another \"name\". The old volume keeps its "
                "files, which are not copied.",
                name));
    else if (differs && !differ(js_get(deployed, "DriverConfig.Options"), options))
        report(
            p, false, "volume", name,
            cli_strdup("has other driver_opts on this node, and keeps them until it is removed"));
    else if (deployed != NULL &&
             differ(js_get(deployed, "Labels"), js_get(mount, "VolumeOptions.Labels")))
        report(p, false, "volume", name, cli_strdup("keeps its labels where it exists"));
}

static const char *mode_of(const json_t *spec)
{
    if (js_get(spec, "Mode.Global") != NULL)
        return "global";
    if (js_get(spec, "Mode.GlobalJob") != NULL)
        return "global-job";
    return js_get(spec, "Mode.ReplicatedJob") != NULL ? "replicated-job" : "replicated";
}

static bool reserves_gpus(const json_t *spec)
{
    const json_t *resource;
    size_t i;

    json_array_foreach(js_get(spec, "TaskTemplate.Resources.Reservations.GenericResources"), i,
                       resource)
    {
        if (js_is(resource, "DiscreteResourceSpec.Kind", "gpu"))
            return true;
    }
    return false;
}

/* Docker's client and earlier releases ignore these keys. */
static void check_first_effect(const struct deploy_plan *p, const json_t *spec,
                               const json_t *stored)
{
    SW_CLEANUP(labels_fini) struct sw_labels next = labels_of(spec);
    SW_CLEANUP(labels_fini) struct sw_labels was = labels_of(stored);
    SW_CLEANUP(sw_strs_fini) struct sw_strs keys = { 0 };

    for (const struct sw_setting *s = sw_settings; s->key != NULL; s++) {
        const char *value = s->stack_key != NULL ? sw_label_get(&next, s->key) : NULL;

        if (value != NULL && sw_label_get(&was, s->key) == NULL &&
            (s->type == SW_SETTING_LIST ||
             sw_setting_value(s->key, value) != sw_setting_value(s->key, NULL)))
            sw_strs_take(&keys, sw_asprintf("\"%s: %.200s\"", s->stack_key, value));
    }
    if (reserves_gpus(spec) && !reserves_gpus(stored))
        sw_strs_add(&keys, "a reservation of GPUs");
    if (ports_have_host_ip(spec) && !ports_have_host_ip(stored) &&
        js_len(stored, "EndpointSpec.Ports") > 0)
        sw_strs_add(&keys, "a host address in \"ports\"");
    for (size_t i = 0; i < keys.n; i++)
        report(p, false, "service", js_str(spec, "Name"),
               sw_asprintf("has run without %s, which takes effect with this deploy", keys.v[i]));
}

static int check_service(const struct deploy_plan *p, const json_t *spec, struct volumes *v,
                         struct sw_err *err)
{
    const json_t *stored = cluster_spec(p->cluster, spec);
    const json_t *mount;
    size_t i;

    if (p->command->mode->is_project && !p->cluster->is_swarmd &&
        json_object_get(js_get(spec, "Labels"), SW_LABEL_VIP) != NULL)
        deploy_refuse_at(p->command, "service", js_str(spec, "Name"),
                         "a static address needs swarmd");
    if (stored != NULL)
        check_first_effect(p, spec, stored);
    if (!p->cluster->uses_leader && stored != NULL && strcmp(mode_of(stored), mode_of(spec)) != 0)
        report(p, true, "service", js_str(spec, "Name"),
               cli_printf("is %s: service mode change is not allowed. Remove the service first",
                          mode_of(stored)));
    json_array_foreach(js_get(spec, MOUNTS), i, mount)
    {
        /* External volumes have no labels. */
        if (*js_str(mount, "Source") == '\0' || js_len(mount, "VolumeOptions.Labels") == 0 ||
            json_object_get(v->checked, js_str(mount, "Source")) != NULL)
            continue;
        json_object_set_new(v->checked, js_str(mount, "Source"), json_true());
        if (v->local == NULL && js_len(mount, "VolumeOptions.DriverConfig.Options") > 0 &&
            read_local_volumes(p, v, err) < 0)
            return err->code;
        check_volume(p, mount, v);
    }
    return 0;
}

int check_conflicts(const struct deploy_plan *p, struct sw_err *err)
{
    SW_CLEANUP(volumes_fini) struct volumes volumes = { deployed_volumes(p), NULL, json_object() };
    const json_t *each;
    size_t i;

    json_array_foreach(p->networks, i, each) check_network(p, each);
    json_array_foreach(p->services, i, each)
    {
        if (check_service(p, each, &volumes, err) < 0)
            return err->code;
    }
    return 0;
}
