/* SPDX-License-Identifier: Apache-2.0
 * stack_check.c - check a stack against the state of the cluster before anything is deployed. */
#include <string.h>
#include <strings.h>

#include "cli/base/text.h"
#include "cli/cmd/stack/stack_deploy.h"
#include "cli/spec/ports.h"
#include "common/rules/host_ip.h"

#define SHORT_ID_CHARS 12

int stack_place(const struct deploy *d, const char *kind, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *key = cli_printf("%s %s", kind, name);
    const char *place = json_string_value(json_object_get(js_get(d->wanted, "places"), key));

    if (place == NULL || strcmp(d->cli->program, "docker") == 0)
        return err->code;
    return sw_err_wrap(err, "%s", place);
}

int stack_fail(const struct deploy *d, const char *kind, const char *name, const char *verb,
               struct sw_err *err)
{
    (void)sw_err_wrap(err, "failed to %s %s %s", verb, kind, name);
    return stack_place(d, kind, name, err);
}

/* Node-local predefined networks are accepted unless the daemon says that services cannot use
 * them. */
static void check_builtin(struct deploy *d, const char *name)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *network = NULL;
    struct sw_err why;

    url_path(&url, "/networks/", name, "");
    url_query(&url, "scope", "swarm");
    if (cli_get(d->cli, sw_buf_str(&url), &network, &why) == SW_E_UNSUPPORTED)
        stack_refuse_at(d, "network", name, "%s", why.msg);
}

static int check_network(struct deploy *d, const char *name, struct sw_err *err)
{
    static const char *const builtin[] = { "bridge", "host", "none", "default" };
    json_auto_t *network = NULL;
    int r;

    if (text_prefix(name, "container:"))
        return 0;
    for (size_t k = 0; k < 4; k++) {
        if (strcmp(name, builtin[k]) == 0) {
            check_builtin(d, name);
            return 0;
        }
    }
    r = cmd_get(d->cli, "/networks/", name, &network, err);
    if (r < 0 && r != SW_E_NOT_FOUND)
        return r;
    /* A short name such as "db" can be the beginning of the ID of an unrelated network. */
    if (r < 0 || (strlen(name) < SHORT_ID_CHARS && text_prefix(js_str(network, "Id"), name) &&
                  strcasecmp(js_str(network, "Name"), name) != 0))
        stack_refuse_at(d, "network", name,
                        "network \"%s\" is declared as external, but could not be found. You need "
                        "to create a swarm-scoped network before the stack is deployed",
                        name);
    else if (strcmp(js_str(network, "Scope"), "swarm") != 0)
        stack_refuse_at(d, "network", name,
                        "network \"%s\" is declared as external, but it is not in the right scope: "
                        "\"%s\" instead of \"swarm\"",
                        name, js_str(network, "Scope"));
    return 0;
}

/* Checks that the secrets or configs of a service exist, unless this deployment creates them. */
static int check_refs(struct deploy *d, const json_t *refs, const char *kind, struct sw_err *err)
{
    bool secret = strcmp(kind, "secret") == 0;
    json_t *own = js_get(d->wanted, secret ? "secrets" : "configs");
    size_t i, k;
    json_t *ref, *spec;

    json_array_foreach(refs, i, ref)
    {
        const char *name = js_str(ref, secret ? "SecretName" : "ConfigName");
        json_auto_t *object = NULL;
        bool made = false;
        int r;

        json_array_foreach(own, k, spec)
        {
            made |= strcmp(js_str(spec, "Name"), name) == 0;
        }
        r = made ? 0 : cmd_get(d->cli, secret ? "/secrets/" : "/configs/", name, &object, err);
        if (r == SW_E_NOT_FOUND)
            stack_refuse_at(d, kind, name, "%s not found: %s", kind, name);
        else if (r < 0)
            return stack_place(d, kind, name, err);
    }
    return 0;
}

static bool is_ingress(const json_t *port)
{
    return strcmp(js_str(port, "PublishMode"), "host") != 0;
}

/* Whether @port of @spec conflicts with a port of the service @other. Two host-mode ports do not, because
 * their tasks can run on different nodes. */
static bool publishes(const json_t *other, const json_t *spec, const json_t *port)
{
    size_t i;
    json_t *p;

    json_array_foreach(js_get(other, "Endpoint.Ports"), i, p)
    {
        if (js_int(p, "PublishedPort") == js_int(port, "PublishedPort") &&
            strcmp(js_str(p, "Protocol"), js_str(port, "Protocol")) == 0 &&
            sw_host_ip_text_overlap(js_str(p, "HostIP"), ports_host_ip_of(spec, port)) &&
            (is_ingress(p) || is_ingress(port)))
            return true;
    }
    return false;
}

static void check_ports(struct deploy *d, const json_t *all, const json_t *spec)
{
    size_t i, k;
    json_t *port, *other;

    json_array_foreach(js_get(spec, "EndpointSpec.Ports"), i, port)
    {
        json_array_foreach(all, k, other)
        {
            const char *name = js_str(other, "Spec.Name");

            if (js_int(port, "PublishedPort") == 0 || json_object_get(d->services, name) != NULL ||
                !publishes(other, spec, port))
                continue;
            stack_refuse_at(d, "service", js_str(spec, "Name"),
                            "port '%lld' is already in use by service '%s'",
                            (long long)js_int(port, "PublishedPort"), name);
        }
    }
}

int stack_check(struct deploy *d, struct sw_err *err)
{
    json_auto_t *none = json_object();
    json_auto_t *all = NULL;
    size_t i;
    json_t *each;

    json_array_foreach(js_get(d->wanted, "external"), i, each)
    {
        if (check_network(d, json_string_value(each), err) < 0)
            return stack_place(d, "network", json_string_value(each), err);
    }
    if (cmd_list(d->cli, "/services", none, &all, err) < 0)
        return err->code;
    json_array_foreach(js_get(d->wanted, "services"), i, each)
    {
        const json_t *container = js_get(each, "TaskTemplate.ContainerSpec");

        if (check_refs(d, js_get(container, "Secrets"), "secret", err) < 0 ||
            check_refs(d, js_get(container, "Configs"), "config", err) < 0)
            return err->code;
        check_ports(d, all, each);
        if (json_object_get(d->services, js_str(each, "Name")) != NULL)
            ports_mark_default(js_get(each, "EndpointSpec.Ports"));
    }
    return 0;
}
