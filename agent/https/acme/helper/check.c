/* SPDX-License-Identifier: Apache-2.0
 * check.c - look for a challenge's response before the CA does, which limits failed validations.
 *
 * A name can point to any server, so no message contains a part of a response's body. */
#include <errno.h>
#include <strings.h>

#include "agent/https/acme/helper/dns.h"
#include "agent/https/acme/helper/network.h"
#include "agent/https/acme/helper/steps.h"

static bool is_cluster_address(const Swarm__V1__AcmeRequest *q, const char *address)
{
    for (size_t i = 0; i < q->n_addresses; i++) {
        if (strcmp(q->addresses[i], address) == 0)
            return true;
    }
    return false;
}

static bool has_challenge(const Swarm__V1__AcmeRequest *q, const struct acme_response *response)
{
    const char *expected = q->order->key_authorization;

    return response->status == 200 &&
           strncmp(sw_buf_str(&response->body), expected, strlen(expected)) == 0;
}

/* CAs follow redirects (RFC 8555, 8.3). Only one to port 443 of the same name is followed here, so that
 * a server cannot make a manager send requests to other hosts. */
static bool is_redirect_to_https(const char *name, const struct acme_response *response)
{
    const char *host = response->location + strlen("https://");
    size_t n = strlen(name);

    return response->status / 100 == 3 && response->location[0] != '\0' &&
           strncasecmp(host, name, n) == 0 &&
           (host[n] == '/' || strncmp(host + n, ":443/", strlen(":443/")) == 0);
}

static int check_redirect(const Swarm__V1__AcmeRequest *q, const char *address, const char *url,
                          struct sw_err *err)
{
    SW_CLEANUP(acme_response_fini) struct acme_response response = { 0 };
    const struct network_request get = { .method = "GET", .url = url, .address = address };
    struct sw_err why;

    if (network_http(&get, &response, &why) == 0) {
        if (has_challenge(q, &response))
            return 0;
        (void)sw_err_set(&why, SW_E_NOT_FOUND, "status %ld", response.status);
    }
    return sw_err_set(err, SW_E_NOT_FOUND,
                      "%s redirects the challenge to HTTPS, which fails (%.40s): if that is a CDN "
                      "in front of the cluster, exempt /.well-known/acme-challenge/ from its "
                      "redirect, or use --dns",
                      address, why.msg);
}

static int check_address(const Swarm__V1__AcmeRequest *q, const char *address, struct sw_err *err)
{
    SW_CLEANUP(acme_response_fini) struct acme_response response = { 0 };
    SW_CLEANUP(sw_free_ptr)
    char *url = sw_asprintf("http://%s/.well-known/acme-challenge/%s", q->name, q->order->token);
    const struct network_request get = { .method = "GET", .url = url, .address = address };
    bool ours = is_cluster_address(q, address);
    struct sw_err why;
    int r = network_http(&get, &response, &why);

    if (r < 0 && ours)
        return sw_err_set(err, r, "port 80 of %s is closed (%s): open it in the firewall", address,
                          why.msg);
    if (r < 0)
        return sw_err_set(err, r,
                          "the DNS record points to %s, which is not a node's address, and its "
                          "port 80 is closed (%s): correct the record, or forward that port to "
                          "the cluster",
                          address, why.msg);
    if (has_challenge(q, &response))
        return 0;
    /* The proxy itself redirects a challenge that it does not have yet. */
    if (!ours && is_redirect_to_https(q->name, &response))
        return check_redirect(q, address, response.location, err);
    if (ours)
        return sw_err_set(err, SW_E_NOT_FOUND,
                          "port 80 of %s does not serve the challenge (status %ld): check that no "
                          "other program has that port",
                          address, response.status);
    return sw_err_set(err, SW_E_NOT_FOUND,
                      "the DNS record points to %s, where another server answers (status %ld): "
                      "point it to the cluster",
                      address, response.status);
}

/* The CA may choose any address, so all must work. One to which this machine has no route, as is
 * common with IPv6, cannot be judged. */
static int check_http(const Swarm__V1__AcmeRequest *q, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs addresses = { 0 };
    bool seen = false;
    int r = network_resolve(q->name, &addresses, err);

    if (r == SW_E_NOT_FOUND)
        return sw_err_set(err, r,
                          "the name has no DNS record: add an A or AAAA record that points to "
                          "the cluster");
    if (r < 0)
        return sw_err_wrap(err, "the name cannot be resolved");
    for (size_t i = 0; i < addresses.n; i++) {
        r = check_address(q, addresses.v[i], err);
        if (r < 0 && r != -ENETUNREACH)
            return r;
        seen |= r == 0;
    }
    return seen ? 0 : r;
}

int acme_check(struct acme_step *s, struct sw_err *err)
{
    const Swarm__V1__AcmeTxtRecord *txt = s->request->order->txt;

    return txt != NULL ? dns_check_txt(txt->name, txt->value, err) : check_http(s->request, err);
}
