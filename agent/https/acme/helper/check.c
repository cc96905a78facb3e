/* SPDX-License-Identifier: Apache-2.0
 * check.c - look for a challenge's response before the CA does, which limits failed validations.
 *
 * A name can point to any server, so no message contains a part of a response's body. */
#include <errno.h>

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

static int check_address(const Swarm__V1__AcmeRequest *q, const char *address, struct sw_err *err)
{
    SW_CLEANUP(acme_response_fini) struct acme_response response = { 0 };
    SW_CLEANUP(sw_free_ptr)
    char *url = sw_asprintf("http://%s/.well-known/acme-challenge/%s", q->name, q->order->token);
    const struct network_request get = { .method = "GET", .url = url, .address = address };
    const char *expected = q->order->key_authorization;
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
    if (response.status == 200 &&
        strncmp(sw_buf_str(&response.body), expected, strlen(expected)) == 0)
        return 0;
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
