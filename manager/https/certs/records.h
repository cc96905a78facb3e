/* SPDX-License-Identifier: Apache-2.0
 * records.h - the stored TLS certificates. Pure.
 *
 * There is one record for each host name or wildcard, and one for the issuers. Returned pointers are
 * borrowed from the view. */
#ifndef SWARM_MANAGER_HTTPS_CERTS_RECORDS_H
#define SWARM_MANAGER_HTTPS_CERTS_RECORDS_H

#include "common/rules/route.h"
#include "manager/view/txn.h"
#include "swarm/v1/certificate.pb-c.h"

/* Joins the errors of DNS-01 and HTTP-01 in a message. */
#define CERT_HTTP_FAILS_TOO "; validation by HTTP fails too: "

/** cert_record() - the record of exactly @name, or NULL. */
const Swarm__V1__TlsName *cert_record(const struct view *v, const char *name);
/** cert_issuers() - the record of the issuers, or an empty one. Never NULL. */
const Swarm__V1__TlsIssuers *cert_issuers(const struct view *v);
/** cert_record_next() - the record after @r in the order of creation, or the first if @r is NULL.
 * Return: NULL at the end. */
const Swarm__V1__TlsName *cert_record_next(const struct view *v, const Swarm__V1__TlsName *r);
/** cert_record_is_listed() - false if @r is NULL, or exists only for rate limits and revocation. */
bool cert_record_is_listed(const Swarm__V1__TlsName *r);
/** cert_record_meta() - the key and version of the record of @name, or of the issuers if that is NULL.
 * Return: NULL if there is no such record. */
const Swarm__V1__Meta *cert_record_meta(const struct view *v, const char *name);

/** cert_changed_name() - the name whose record @c creates, updates or deletes; otherwise NULL. The
 * record of a wildcard also affects cert_for_host() of the hosts that it matches. */
const char *cert_changed_name(const struct view_change *c);
/** cert_issuers_changed() - true if @c is a change of the record of the issuers. */
bool cert_issuers_changed(const struct view_change *c);

/** cert_wildcard_record() - the record of the wildcard that matches @host; NULL if there is none, or if
 * @host is a wildcard itself. */
const Swarm__V1__TlsName *cert_wildcard_record(const struct view *v, const char *host);
/** cert_name_covers() - true if @name is @host, or a wildcard that matches it. */
bool cert_name_covers(const char *name, const char *host);
/** cert_has_added() - true if @r, which may be NULL, has an added certificate that is not removed. */
bool cert_has_added(const Swarm__V1__TlsName *r);
/** cert_serves_removed() - true if the route "*" still uses r->added, which the user has removed. Nothing is
 * issued in its place, because no route has the name. */
bool cert_serves_removed(const Swarm__V1__TlsName *r);
/** cert_is_wildcard_for_any_host() - true if the route "*" would use r->issued and have it renewed: it is a
 * wildcard by ACME, or has replaced one under that route. */
bool cert_is_wildcard_for_any_host(const Swarm__V1__TlsName *r);
/** cert_is_temporary() - true if r->issued is from the cluster's CA, although @r needs one by ACME. */
bool cert_is_temporary(const Swarm__V1__TlsName *r);
/** cert_is_from_cluster_ca() - true if the issued certificate @p is neither by ACME nor a removed one. */
bool cert_is_from_cluster_ca(const Swarm__V1__TlsKeyPair *p);

/** cert_renewed_with() - the record of the wildcard whose next certificate will replace the copy that
 * @r has. Return: NULL if @r is NULL, has none, or its own attempts have begun. */
const Swarm__V1__TlsName *cert_renewed_with(const struct view *v, const Swarm__V1__TlsName *r);

/** cert_added_for_host() - the record whose added certificate covers @host: its own, or else that of
 * the wildcard. Return: NULL if there is none. */
const Swarm__V1__TlsName *cert_added_for_host(const struct view *v, const char *host);
/** cert_removed_for_host() - likewise, an added certificate that is removed but still stored, or NULL. */
const Swarm__V1__TlsKeyPair *cert_removed_for_host(const struct view *v, const char *host);
/** cert_for_host() - the certificate to serve for @host, which may be a wildcard. An added one takes
 * precedence. SW_ROUTE_ANY_HOST has the default certificate. Return: NULL if there is none yet. */
const Swarm__V1__TlsKeyPair *cert_for_host(const struct view *v, const char *host);
/** cert_challenge_for_host() - the order whose token and key authorization the proxies must serve
 * (HTTP-01), or NULL. */
const Swarm__V1__AcmeOrder *cert_challenge_for_host(const struct view *v, const char *host);

/** cert_record_copy() - a copy of the record of @name, or a new record; for pb_free(). */
Swarm__V1__TlsName *cert_record_copy(const struct view *v, const char *name);
/** cert_record_put(), cert_issuers_put() - create or replace a record with a copy of the message. */
void cert_record_put(const struct view *v, struct txn *x, const Swarm__V1__TlsName *r);
void cert_issuers_put(const struct view *v, struct txn *x, const Swarm__V1__TlsIssuers *s);
/** cert_record_delete() - delete the record of @name, if there is one. */
void cert_record_delete(const struct view *v, struct txn *x, const char *name);

#endif
