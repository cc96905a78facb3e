/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/acme/helper/dns.h"

#include <ctype.h>
#include <resolv.h>
#include <string.h>

#include "agent/https/acme/helper/network.h"
#include "common/base/alloc.h"
#include "common/rules/tls/acme.h"

#define CNAMES_MAX       8
#define SERVERS_MAX      4
#define ANSWER_MAX_BYTES 16384

const char *dns_parent(const char *name)
{
    const char *dot = strchr(name, '.');

    return dot != NULL ? dot + 1 : NULL;
}

static void add_value(const ns_msg *msg, const ns_rr *rr, struct sw_strs *out)
{
    char name[NS_MAXDNAME];

    if (rr->type == ns_t_txt) { /* a challenge's value fits in the first string */
        if (rr->rdlength > 0 && rr->rdata[0] < rr->rdlength)
            sw_strs_add_n(out, (const char *)rr->rdata + 1, rr->rdata[0]);
    } else if (dn_expand(ns_msg_base(*msg), ns_msg_end(*msg), rr->rdata, name, sizeof(name)) > 0) {
        for (char *c = name; *c != '\0'; c++)
            *c = (char)tolower((unsigned char)*c);
        sw_strs_add(out, name);
    }
}

/* Appends the values of the TXT, CNAME or NS records of exactly @name.
 * Return: false if the server gave no valid answer. */
static bool lookup(const char *server, const char *name, int type, struct sw_strs *out)
{
    uint8_t answer[ANSWER_MAX_BYTES];
    size_t len = network_dns(server, name, type, answer, sizeof(answer));
    ns_msg msg;
    ns_rr rr;

    if (len == 0 || ns_initparse(answer, (int)len, &msg) < 0)
        return false;
    for (int i = 0; ns_parserr(&msg, ns_s_an, i, &rr) == 0; i++) {
        if (rr.type == type && strcasecmp(rr.name, name) == 0)
            add_value(&msg, &rr, out);
    }
    return true;
}

/* A record such as "*.example.com CNAME host.provider.net" also answers for _acme-challenge, but is no
 * delegation. A TXT record of that exact name overrides it (RFC 4592). */
static bool is_from_wildcard(const char *domain, const char *target)
{
    SW_CLEANUP(sw_free_ptr) char *sibling = sw_asprintf("_acme-unused.%s", domain);
    SW_CLEANUP(sw_strs_fini) struct sw_strs targets = { 0 };

    return lookup(NULL, sibling, ns_t_cname, &targets) && sw_strs_has(&targets, target);
}

int dns_challenge_name(const char *host, char **out, struct sw_err *err)
{
    const char *domain = host[0] == '*' ? host + 2 : host;
    SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("_acme-challenge.%s", domain);

    for (int i = 0; i <= CNAMES_MAX && sw_acme_is_record_name(name); i++) {
        SW_CLEANUP(sw_strs_fini) struct sw_strs targets = { 0 };

        if (!lookup(NULL, name, ns_t_cname, &targets))
            return sw_err_set(err, SW_E_UNAVAILABLE, "the DNS resolver does not answer for %s",
                              name);
        if (targets.n == 0 || (i == 0 && is_from_wildcard(domain, targets.v[0]))) {
            *out = sw_steal(name);
            return 0;
        }
        sw_free(name);
        name = sw_strdup(targets.v[0]);
    }
    return sw_err_set(err, SW_E_INVALID,
                      "_acme-challenge.%s leads to a CNAME loop or an invalid name", domain);
}

/* Return: false if no address of the name server @host answers. */
static bool lookup_at(const char *host, const char *name, struct sw_strs *values)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs addresses = { 0 };
    struct sw_err ignored;

    (void)network_resolve(host, &addresses, &ignored);
    for (size_t i = 0; i < addresses.n; i++) {
        if (lookup(addresses.v[i], name, ns_t_txt, values))
            return true;
    }
    return false;
}

/* The resolver may have cached that the record does not exist, so it is asked only if no authoritative
 * server can be reached. */
int dns_check_txt(const char *name, const char *value, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs servers = { 0 };
    SW_CLEANUP(sw_strs_fini) struct sw_strs cached = { 0 };
    const char *zone = name;
    bool seen = false;

    do {
        (void)lookup(NULL, zone, ns_t_ns, &servers);
        zone = dns_parent(zone);
    } while (zone != NULL && servers.n == 0);
    for (size_t i = 0; i < servers.n && i < SERVERS_MAX; i++) {
        SW_CLEANUP(sw_strs_fini) struct sw_strs values = { 0 };

        if (!lookup_at(servers.v[i], name, &values))
            continue;
        if (!sw_strs_has(&values, value))
            return sw_err_set(err, SW_E_NOT_FOUND,
                              "the name server %s does not have the TXT record %s: check that "
                              "--dns names the provider of that zone",
                              servers.v[i], name);
        seen = true;
    }
    if (seen || (lookup(NULL, name, ns_t_txt, &cached) && sw_strs_has(&cached, value)))
        return 0;
    return sw_err_set(err, SW_E_NOT_FOUND,
                      "the TXT record %s is not visible: check that --dns names the provider of "
                      "that zone",
                      name);
}
