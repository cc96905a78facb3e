/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/open_ports.h"

#include <stdio.h>
#include <string.h>

#include "common/rules/host_ip.h"
#include "common/rules/label.h"
#include "common/rules/settings/spelling.h"

struct port_key {
    char s[sizeof(SW_LABEL_HOST_IP ".4294967295")];
};

static struct port_key key_of(const Swarm__V1__PortConfig *p)
{
    struct port_key key;

    (void)snprintf(key.s, sizeof(key.s), SW_LABEL_HOST_IP ".%u", p->published);
    return key;
}

/* A port that a valid label opens on all addresses is meant to be open. */
static const Swarm__V1__PortConfig *first_open_port(const Swarm__V1__ServiceSpec *spec)
{
    const Swarm__V1__EndpointSpec *e = spec->endpoint;

    for (size_t i = 0; e != NULL && i < e->n_ports; i++) {
        if (e->ports[i]->host_ip[0] == '\0' &&
            view_label(spec->annotations, key_of(e->ports[i]).s) == NULL)
            return e->ports[i];
    }
    return NULL;
}

static bool is_meant_as_host_ip(const char *key)
{
    const struct sw_setting *s = sw_setting_find(key);
    const char *suffix;

    if (s == NULL)
        s = sw_setting_resembling(key, &suffix);
    return s != NULL && strncmp(s->key, SW_LABEL_HOST_IP, strlen(SW_LABEL_HOST_IP)) == 0;
}

static bool takes_effect(const Swarm__V1__EndpointSpec *e, const char *key)
{
    for (size_t i = 0; i < e->n_ports; i++) {
        if (e->ports[i]->published != 0 && strcmp(key_of(e->ports[i]).s, key) == 0)
            return true;
    }
    return strcmp(key, SW_LABEL_HOST_IP) == 0;
}

/* Return: the key of the first such label, with its mistake in @mistake; or NULL. */
static const char *find_label(const Swarm__V1__ServiceSpec *spec, const char **mistake)
{
    const Swarm__V1__Annotations *a = spec->annotations;
    const Swarm__V1__ContainerSpec *c = spec->task != NULL ? spec->task->container : NULL;

    for (size_t i = 0; a != NULL && i < a->n_labels; i++) {
        const char *key = a->labels[i]->key;

        if (!is_meant_as_host_ip(key) || takes_effect(spec->endpoint, key))
            continue;
        *mistake = sw_setting_find(key) != NULL ? "names no published port"
                                                : "is not spelt " SW_LABEL_HOST_IP
                                                  " or " SW_LABEL_HOST_IP ".PORT";
        return key;
    }
    *mistake = "is on the container, not on the service";
    for (size_t i = 0; c != NULL && i < c->n_labels; i++) {
        if (is_meant_as_host_ip(c->labels[i]->key) && view_label(a, c->labels[i]->key) == NULL)
            return c->labels[i]->key;
    }
    return NULL;
}

bool open_ports_find(const Swarm__V1__ServiceSpec *spec, struct sw_buf *out)
{
    const Swarm__V1__PortConfig *port = spec != NULL ? first_open_port(spec) : NULL;
    const char *mistake = "";
    const char *key = port != NULL ? find_label(spec, &mistake) : NULL;

    if (key == NULL || out == NULL)
        return key != NULL;
    if (port->published != 0)
        sw_buf_printf(out, "port %u", port->published);
    else
        sw_buf_printf(out, "the port for target %u", port->target);
    sw_buf_printf(out, " is open on all addresses, because the label \"%.80s\" %s", key, mistake);
    return true;
}
