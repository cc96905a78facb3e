/* SPDX-License-Identifier: Apache-2.0
 * pre_start.c - turns each entry of a service's "pre_start" into a service of its own, a step.
 *
 * The second entry of "web" becomes "web-pre-start-2". It has the container of "web", with the entry
 * merged into it like an override file. It waits for the dependencies of "web" and for
 * "web-pre-start-1", and "web" waits until both have completed.
 * Source: the Compose Specification, "pre_start" and "Container specification". */
#include <string.h>

#include "cli/base/text.h"
#include "cli/composefile/project_priv.h"
#include "cli/schema/merge.h"
#include "common/base/macro.h"
#include "common/rules/service/placement.h"
#include "common/rules/service/project_labels.h"
#include "common/rules/service/volume.h"

static constexpr size_t ENTRIES_MAX = 64;                     /* of one service */
static constexpr size_t COPIED_BYTES_MAX = (size_t)128 << 20; /* for all steps */

/* The keys that describe a service and not a container. An entry cannot have them. */
static const struct {
    const char *key;
    bool is_inherited;
} service_keys[] = {
    { "attach", true },       { "build", true },      { "container_name", false },
    { "depends_on", true },   { "deploy", false },    { "develop", false },
    { "expose", false },      { "extends", false },   { "external_links", true },
    { "healthcheck", false }, { "links", true },      { "ports", false },
    { "post_start", false },  { "pre_start", false }, { "pre_stop", false },
    { "profiles", true },     { "restart", false },   { "scale", false },
    { "stdin_open", false },  { "tty", false },
};

static int check_entry(const struct yn *entry, struct sw_err *err)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(service_keys); i++) {
        const struct yn *value = yn_get(entry, service_keys[i].key);

        if (value != nullptr)
            return yn_fail(value, err,
                           "only a service can have this key. Make the step a service, and depend "
                           "on it with the condition service_completed_successfully");
    }
    if (yn_is_true(yn_get(entry, "per_replica")))
        return yn_fail(yn_get(entry, "per_replica"), err,
                       "a step runs once for all replicas. Remove this key, or run the command in "
                       "the service's entrypoint");
    return 0;
}

/* The names, addresses and routing labels of a service must not lead to its step. */
static void remove_identity(struct yn *step)
{
    static const char *const of_service[] = { "domainname", "label_file", "labels", "mac_address" };
    static const char *const of_network[] = { "aliases", "ipv4_address", "ipv6_address",
                                              "link_local_ips", "mac_address" };
    const struct yn *networks = yn_get(step, "networks");

    for (size_t i = 0; i < SW_ARRAY_LEN(of_service); i++)
        yn_del(step, of_service[i]);
    for (size_t i = 0; i < yn_count(networks); i++) {
        for (size_t k = 0; k < SW_ARRAY_LEN(of_network); k++)
            yn_del(networks->items[i].value, of_network[k]);
    }
}

static bool concerns_mounts_or_node(const char *label)
{
    return text_prefix(label, SW_LABEL_MOUNT) || strcmp(label, SW_LABEL_FILES_OWNER) == 0 ||
           strcmp(label, SW_LABEL_FOLLOW_VOLUME) == 0 || strcmp(label, SW_LABEL_LOST_VOLUME) == 0 ||
           strcmp(label, SW_LABEL_NODE_GROUP) == 0 || strcmp(label, "swarm.userns") == 0;
}

/* A step must run where its service can, and treat their common mounts in the same way. */
static void inherit_placement(struct yn *step, const struct yn *service)
{
    const struct yn *constraints = yn_at(service, "deploy.placement.constraints");
    const struct yn *labels = yn_at(service, "deploy.labels");

    if (constraints != nullptr)
        yn_set_default(step, "deploy.placement.constraints", constraints);
    for (size_t i = 0; i < yn_count(labels); i++) {
        if (concerns_mounts_or_node(labels->items[i].key))
            yn_set(yn_ensure(yn_ensure(step, "deploy", YN_MAP), "labels", YN_MAP),
                   labels->items[i].key, yn_copy(labels->items[i].value));
    }
}

/* Return: what the step of @entry takes from @service, at the position of @entry; for yn_free(). */
static struct yn *inherit(const struct yn *service, const struct yn *entry)
{
    const char *image = yn_text(yn_get(entry, "image"));
    struct yn *step = yn_new(YN_MAP, entry);

    for (size_t i = 0; i < service->n; i++)
        yn_set(step, service->items[i].key, yn_copy(service->items[i].value));
    for (size_t i = 0; i < SW_ARRAY_LEN(service_keys); i++) {
        if (!service_keys[i].is_inherited)
            yn_del(step, service_keys[i].key);
    }
    if (*image != '\0' && strcmp(image, yn_text(yn_get(service, "image"))) != 0) {
        if (yn_get(step, "build") != nullptr)
            yn_del(step, "pull_policy"); /* it says whether to build */
        yn_del(step, "build");
    }
    remove_identity(step);
    inherit_placement(step, service);
    /* The check of the image is for its server, and would end a long migration. */
    yn_set(yn_ensure(step, "healthcheck", YN_MAP), "disable", yn_bool(true, entry));
    return step;
}

static void wait_for(struct yn *service, const char *step, const struct yn *at)
{
    struct yn *dependency = yn_new(YN_MAP, at);

    yn_set(dependency, "condition", yn_string("service_completed_successfully", at));
    yn_set(yn_ensure(service, "depends_on", YN_MAP), step, dependency);
}

static bool has_no_replicas(const struct yn *service)
{
    const struct yn *scale =
        yn_at(service, yn_get(service, "scale") != nullptr ? "scale" : "deploy.replicas");

    return scale != nullptr && yn_number(scale) == 0;
}

/* The dependencies of @service grow with each step, and the next step inherits them. */
static int add_step(struct yn *services, struct yn *service, const char *name,
                    const struct yn *entry, struct sw_err *err)
{
    const struct schema row = schema_item(schema_member(&schema_root, "services", COMPOSE_FILE));
    SW_CLEANUP(yn_free_ptr) struct yn *step = inherit(service, entry);

    if (yn_get(services, name) != nullptr)
        return yn_fail(entry, err, "this step becomes the service %s, so rename the other one",
                       name);
    merge(&step, entry, &row, COMPOSE_FILE);
    yn_del(step, "per_replica");
    if (merge_finish(step, &row, err) < 0)
        return err->code;
    yn_set(services, name, sw_steal(step));
    wait_for(service, name, entry);
    return 0;
}

static int expand_service(struct yn *services, size_t index, struct sw_err *err)
{
    struct yn *service = services->items[index].value;
    SW_CLEANUP(yn_free_ptr) struct yn *entries = yn_take(service, "pre_start");

    if (yn_get(service, "per_replica") != nullptr)
        return yn_fail(yn_get(service, "per_replica"), err,
                       "only an entry of pre_start can have this key");
    for (size_t i = 0; i < yn_count(entries); i++) {
        SW_CLEANUP(sw_free_ptr)
        char *name = cli_printf("%s-pre-start-%zu", services->items[index].key, i + 1);

        if (check_entry(entries->items[i].value, err) < 0 ||
            (!has_no_replicas(service) &&
             add_step(services, service, name, entries->items[i].value, err) < 0))
            return err->code;
    }
    return 0;
}

int pre_start_expand(struct yn *services, struct sw_err *err)
{
    const size_t n_given = yn_count(services);
    size_t bytes = 0;

    for (size_t i = 0; i < n_given; i++) {
        const struct yn *service = services->items[i].value;
        const size_t n = yn_count(yn_get(service, "pre_start"));

        bytes += n * yn_bytes(service);
        if (n > ENTRIES_MAX)
            return yn_fail(yn_get(service, "pre_start"), err, "it has more than %zu steps",
                           ENTRIES_MAX);
        if (bytes > COPIED_BYTES_MAX)
            return yn_fail(service, err,
                           "the project is too large: pre_start copies more than %zu MiB",
                           COPIED_BYTES_MAX >> 20);
        if (expand_service(services, i, err) < 0)
            return err->code;
    }
    return 0;
}
