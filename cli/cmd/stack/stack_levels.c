/* SPDX-License-Identifier: Apache-2.0
 * stack_levels.c - deploy a service without the keys that need a feature level which some nodes lack.
 *
 * Earlier releases ignored these keys, so a file that has them must remain deployable during an
 * upgrade. The API does not show feature levels; the refusal of level_check() names the feature. */
#include <string.h>

#include "cli/cmd/service/service.h"
#include "cli/cmd/stack/stack_deploy.h"
#include "cli/spec/ports.h"
#include "common/rules/device.h"
#include "common/rules/service/depends_on.h"
#include "common/rules/service/host_options.h"

#define NEEDS   " needs a newer version of swarm (feature level "
#define PORTS   "EndpointSpec.Ports"
#define GENERIC "TaskTemplate.Resources.Reservations.GenericResources"
#define FORCE   "TaskTemplate.ForceUpdate"

struct attempt {
    json_t *spec;
    const json_t *stored; /* the current specification, or NULL */
    const json_t *keys;   /* see compose_convert() */
    struct sw_strs warnings;
};

static void attempt_fini(struct attempt *a)
{
    json_decref(a->spec);
    sw_strs_fini(&a->warnings);
}

/* @why: the rest of a sentence that begins with "it". */
static void add_warning(struct attempt *a, const char *key, const char *what, const char *why)
{
    sw_strs_take(&a->warnings,
                 sw_asprintf("%s: service %s is deployed without %s; it%s, then deploy again",
                             js_str(a->keys, key), js_str(a->spec, "Name"), what, why));
}

static bool omit_label(struct attempt *a, const struct sw_setting *s, const char *refusal)
{
    SW_CLEANUP(sw_free_ptr) char *subject = sw_asprintf("the label %s" NEEDS, s->key);
    bool refused =
        strstr(refusal, subject) != NULL ||
        (s->group == &sw_host_options_group && strstr(refusal, "host options" NEEDS) != NULL);

    if (!refused || json_object_del(js_get(a->spec, "Labels"), s->key) < 0)
        return false;
    if (strcmp(s->key, SW_LABEL_DEPENDS_ON) == 0) /* its "restart: true" does not apply either */
        js_set_int(a->spec, FORCE, js_int(a->stored, FORCE));
    add_warning(a, s->stack_key, s->stack_key, strstr(refusal, NEEDS));
    return true;
}

/* The reservation that convert_devices() makes is the first. */
static bool omit_all_gpus(struct attempt *a, const char *why)
{
    json_t *list = js_get(a->spec, GENERIC);

    if (js_get(a->keys, "gpus") == NULL ||
        strcmp(js_str(json_array_get(list, 0), "DiscreteResourceSpec.Kind"), "gpu") != 0 ||
        js_int(json_array_get(list, 0), "DiscreteResourceSpec.Value") != SW_GENERIC_ALL)
        return false;
    json_array_remove(list, 0);
    if (json_array_size(list) == 0)
        js_del(a->spec, GENERIC);
    if (js_len(a->spec, "TaskTemplate.Resources.Reservations") == 0 &&
        js_get(a->stored, "TaskTemplate.Resources.Reservations") == NULL)
        js_del(a->spec, "TaskTemplate.Resources.Reservations");
    add_warning(a, "gpus", "the reservation of all GPUs", why);
    return true;
}

/* Return: the number of ports of @spec that equal @port apart from the address. */
static size_t count_port(const json_t *spec, const json_t *port)
{
    const json_t *p;
    size_t i, n = 0;

    json_array_foreach(js_get(spec, PORTS), i, p)
    {
        n += js_int(p, "PublishedPort") == js_int(port, "PublishedPort") &&
             js_int(p, "TargetPort") == js_int(port, "TargetPort") &&
             strcmp(js_str(p, "Protocol"), js_str(port, "Protocol")) == 0 &&
             strcmp(js_str(p, "PublishMode"), js_str(port, "PublishMode")) == 0;
    }
    return n;
}

/* Only if the service already publishes each of these ports on all addresses. */
static bool omit_addresses(struct attempt *a, const char *why)
{
    json_t *port;
    size_t i;

    if (!ports_have_host_ip(a->spec) || ports_have_host_ip(a->stored))
        return false;
    json_array_foreach(js_get(a->spec, PORTS), i, port)
    {
        if (*js_str(port, "HostIP") != '\0' &&
            count_port(a->spec, port) > count_port(a->stored, port))
            return false;
    }
    json_array_foreach(js_get(a->spec, PORTS), i, port) json_object_del(port, "HostIP");
    add_warning(a, "ports", "the address in ports, which stay open on all addresses", why);
    return true;
}

/* Return: true if something that @refusal names has been removed from a->spec. */
static bool omit_refused(struct attempt *a, const char *refusal)
{
    if (strstr(refusal, "host address" NEEDS) != NULL)
        return omit_addresses(a, strstr(refusal, NEEDS));
    if (strstr(refusal, "generic resource" NEEDS) != NULL)
        return omit_all_gpus(a, strstr(refusal, NEEDS));
    for (const struct sw_setting *s = sw_settings; s->key != NULL; s++) {
        if (s->stack_key != NULL && js_get(a->keys, s->stack_key) != NULL &&
            omit_label(a, s, refusal))
            return true;
    }
    return false;
}

int stack_post_service(const struct deploy *d, const struct stack_post *post, json_t **answer,
                       struct sw_err *err)
{
    const json_t *notes =
        json_object_get(js_get(d->wanted, "settings"), js_str(post->spec, "Name"));
    SW_CLEANUP(attempt_fini)
    struct attempt a = { .spec = json_deep_copy(post->spec),
                         .stored = post->stored,
                         .keys = js_get(notes, "keys") };
    int r;

    do
        r = service_post(d->cli, post->path, a.spec, post->auth, answer, err);
    while (r < 0 && *answer == NULL && omit_refused(&a, err->msg));
    /* An earlier manager has accepted the request and ignored the addresses. */
    if (r == SW_E_UNSUPPORTED && *answer != NULL &&
        omit_addresses(&a, " is not supported by this manager: upgrade all nodes"))
        r = 0;
    for (size_t i = 0; r == 0 && i < a.warnings.n; i++)
        compose_warn(&stack_world, "%s", a.warnings.v[i]);
    return r;
}
