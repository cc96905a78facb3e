/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/certs/records.h"

#include <stdio.h>
#include <string.h>

#include "manager/view/resource/resource.h"
#include "proto/pb.h"

const Swarm__V1__TlsName *cert_record(const struct view *v, const char *name)
{
    return resource_get(v, RESOURCE_CERTIFICATE, name, &swarm__v1__tls_name__descriptor);
}

const Swarm__V1__TlsIssuers *cert_issuers(const struct view *v)
{
    static const Swarm__V1__TlsIssuers none = SWARM__V1__TLS_ISSUERS__INIT;
    const Swarm__V1__TlsIssuers *s =
        resource_get(v, RESOURCE_CERTIFICATE_ISSUERS, "", &swarm__v1__tls_issuers__descriptor);

    return s != NULL ? s : &none;
}

const Swarm__V1__Meta *cert_record_meta(const struct view *v, const char *name)
{
    const Swarm__V1__Resource *r = name != NULL
                                       ? resource_find(v, RESOURCE_CERTIFICATE, name)
                                       : resource_find(v, RESOURCE_CERTIFICATE_ISSUERS, "");

    return r != NULL ? r->meta : NULL;
}

const Swarm__V1__TlsName *cert_record_next(const struct view *v, const Swarm__V1__TlsName *r)
{
    const Swarm__V1__Meta *meta = r != NULL ? cert_record_meta(v, r->name) : NULL;

    if (r != NULL && meta == NULL)
        return NULL;
    return resource_payload(v,
                            resource_after(v, RESOURCE_CERTIFICATE, meta != NULL ? meta->key : 0),
                            &swarm__v1__tls_name__descriptor);
}

const char *cert_changed_name(const struct view_change *c)
{
    const Swarm__V1__Resource *r = resource_changed(c, RESOURCE_CERTIFICATE);

    return r != NULL ? r->name : NULL;
}

bool cert_issuers_changed(const struct view_change *c)
{
    return resource_changed(c, RESOURCE_CERTIFICATE_ISSUERS) != NULL;
}

/* A wildcard matches exactly one label (RFC 9525, 6.3). */
const Swarm__V1__TlsName *cert_wildcard_record(const struct view *v, const char *host)
{
    const char *dot = strchr(host, '.');
    char name[SW_ROUTE_HOST_MAX + 1];

    if (dot == NULL || host[0] == '*')
        return NULL;
    (void)snprintf(name, sizeof(name), "*%s", dot);
    return cert_record(v, name);
}

bool cert_name_covers(const char *name, const char *host)
{
    return name[0] == '*' ? strcmp(name + 1, strchrnul(host, '.')) == 0 : strcmp(name, host) == 0;
}

bool cert_has_added(const Swarm__V1__TlsName *r)
{
    return r != NULL && r->added != NULL && r->added->removed_ms == 0;
}

bool cert_serves_removed(const Swarm__V1__TlsName *r)
{
    return r->any_host && !r->in_use && r->added != NULL && r->added->removed_ms != 0 &&
           !r->added->withdrawn;
}

bool cert_is_wildcard_for_any_host(const Swarm__V1__TlsName *r)
{
    return r->name[0] == '*' && r->issued != NULL &&
           (r->issued->directory[0] != '\0' || (r->any_host && r->in_use));
}

bool cert_is_from_cluster_ca(const Swarm__V1__TlsKeyPair *p)
{
    return p->directory[0] == '\0' && p->removed_ms == 0;
}

bool cert_is_temporary(const Swarm__V1__TlsName *r)
{
    return r->directory[0] != '\0' && r->issued != NULL && cert_is_from_cluster_ca(r->issued);
}

const Swarm__V1__TlsName *cert_renewed_with(const struct view *v, const Swarm__V1__TlsName *r)
{
    const Swarm__V1__TlsName *wildcard;

    if (r == NULL || !r->in_use || r->issued == NULL || r->issued->wildcard[0] == '\0' ||
        r->order != NULL || r->backoff != NULL)
        return NULL;
    wildcard = cert_wildcard_record(v, r->name);
    return wildcard != NULL && wildcard->in_use && wildcard->directory[0] != '\0' ? wildcard : NULL;
}

const Swarm__V1__TlsName *cert_added_for_host(const struct view *v, const char *host)
{
    const Swarm__V1__TlsName *r = cert_record(v, host);

    if (!cert_has_added(r))
        r = cert_wildcard_record(v, host);
    return cert_has_added(r) ? r : NULL;
}

const Swarm__V1__TlsKeyPair *cert_removed_for_host(const struct view *v, const char *host)
{
    const Swarm__V1__TlsName *r = cert_record(v, host);

    if (r == NULL || r->added == NULL)
        r = cert_wildcard_record(v, host);
    return r != NULL && !cert_has_added(r) ? r->added : NULL;
}

const Swarm__V1__TlsKeyPair *cert_for_host(const struct view *v, const char *host)
{
    const Swarm__V1__TlsName *r = cert_added_for_host(v, host);
    const Swarm__V1__TlsKeyPair *removed;

    if (strcmp(host, SW_ROUTE_ANY_HOST) == 0)
        return cert_issuers(v)->default_pair;
    if (r != NULL)
        return r->added;
    r = cert_record(v, host);
    removed = cert_removed_for_host(v, host);
    /* The commit that marks the record as in use also chooses what follows the removed certificate. */
    return r != NULL && r->issued != NULL && (r->in_use || removed == NULL) ? r->issued : removed;
}

const Swarm__V1__AcmeOrder *cert_challenge_for_host(const struct view *v, const char *host)
{
    const Swarm__V1__TlsName *r = cert_record(v, host);

    return r != NULL && r->order != NULL && r->order->token[0] != '\0' ? r->order : NULL;
}

void cert_record_put(const struct view *v, struct txn *x, const Swarm__V1__TlsName *r)
{
    resource_put(x, v, RESOURCE_CERTIFICATE, r->name, r);
}

void cert_issuers_put(const struct view *v, struct txn *x, const Swarm__V1__TlsIssuers *s)
{
    resource_put(x, v, RESOURCE_CERTIFICATE_ISSUERS, "", s);
}

void cert_record_delete(const struct view *v, struct txn *x, const char *name)
{
    const Swarm__V1__Resource *r = resource_find(v, RESOURCE_CERTIFICATE, name);

    if (r != NULL)
        resource_delete(x, r);
}

Swarm__V1__TlsName *cert_record_copy(const struct view *v, const char *name)
{
    const Swarm__V1__TlsName *stored = cert_record(v, name);
    Swarm__V1__TlsName *r =
        stored != NULL ? pb_clone(stored) : pb_new(&swarm__v1__tls_name__descriptor);

    pb_set_string(&r->name, name);
    return r;
}

bool cert_record_is_listed(const Swarm__V1__TlsName *r)
{
    return r != NULL &&
           (r->in_use || cert_has_added(r) || cert_serves_removed(r) || r->issued != NULL);
}
