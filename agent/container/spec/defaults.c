/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/spec/defaults.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/container/spec/spec.h"
#include "agent/sandbox/core/ulimit.h"
#include "common/base/parse.h"

/* -1 means unlimited. Return: the text after the number; NULL if there is no valid number. */
static const char *read_limit(const char *text, int64_t *out)
{
    return sw_int_scan(&text, 10, out) == 0 && *out >= -1 ? text : NULL;
}

int ctr_defaults_set_ulimit(struct ctr_defaults *d, const char *text, struct sw_err *err)
{
    size_t n = strcspn(text, "=");
    int64_t soft = 0;
    const char *rest = text[n] == '=' ? read_limit(text + n + 1, &soft) : NULL;
    int64_t hard = soft;
    char name[32];
    int resource;

    if (rest != NULL && *rest == ':')
        rest = read_limit(rest + 1, &hard);
    if (rest == NULL || *rest != '\0')
        return sw_err_set(err, SW_E_INVALID, "\"%s\" is not NAME=SOFT[:HARD]", text);
    (void)snprintf(name, sizeof(name), "%.*s", (int)n, text);
    resource = ulimit_resource(name);
    if (resource < 0)
        return sw_err_set(err, SW_E_INVALID, "unknown ulimit \"%s\"", name);
    if ((uint64_t)soft > (uint64_t)hard)
        return sw_err_set(err, SW_E_INVALID, "\"%s\": the soft limit is above the hard one", text);
    d->ulimits[resource] = (struct container_ulimit){ ulimit_name((uint32_t)resource), soft, hard };
    return 0;
}

void ctr_defaults_dns(const struct ctr_defaults *d, struct net_dns *dns)
{
    if (dns->n_servers == 0) {
        dns->servers = d->dns.servers;
        dns->n_servers = d->dns.n_servers;
    }
    if (dns->n_search == 0) {
        dns->search = d->dns.search;
        dns->n_search = d->dns.n_search;
    }
    if (dns->n_options == 0) {
        dns->options = d->dns.options;
        dns->n_options = d->dns.n_options;
    }
}
