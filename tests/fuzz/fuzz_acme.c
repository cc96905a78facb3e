/* SPDX-License-Identifier: Apache-2.0
 * The steps of swarm-acme against servers that send anything, and the leader's check of the reply.
 *
 * The first byte selects the step, and its bit 4 DNS-01. Each response follows as a 16-bit length and
 * the bytes: a DNS message, or a status line, header lines, a blank line and a body. */
// uses: agent_acme_helper manager_certs
#include <openssl/err.h>

#include "agent/https/acme/helper/network.h"
#include "agent/https/acme/helper/steps.h"
#include "common/base/macro.h"
#include "manager/https/certs/reply.h"
#include "proto/pb.h"

static const uint8_t *input, *input_end;

static const char *next_response(size_t *len)
{
    const uint8_t *start = input + SW_MIN(input_end - input, 2);

    *len = start < input_end ? (size_t)SW_MIN(input[0] << 8 | input[1], input_end - start) : 0;
    input = start + *len;
    return (const char *)start;
}

int network_http(const struct network_request *q, struct acme_response *out, struct sw_err *err)
{
    size_t len;
    const char *bytes = next_response(&len);
    SW_CLEANUP(sw_free_ptr) char *text = sw_strndup(bytes, len);
    char *rest = text;

    if (q->address == NULL && !acme_is_url(q->url))
        abort();
    acme_response_fini(out);
    if (len == 0)
        return sw_err_set(err, SW_E_UNAVAILABLE, "no response");
    out->status = strtol(text, NULL, 10);
    for (char *line; (line = strsep(&rest, "\n")) != NULL && line[0] != '\0';)
        acme_response_header(out, line, strlen(line));
    sw_buf_puts(&out->body, rest != NULL ? rest : "");
    acme_response_end(out);
    return 0;
}

int network_resolve(const char *name, struct sw_strs *out, struct sw_err *err)
{
    (void)name;
    (void)err;
    sw_strs_add(out, "192.0.2.1");
    return 0;
}

size_t network_dns(const char *server, const char *name, int type, uint8_t *answer, size_t size)
{
    size_t len;
    const char *bytes = next_response(&len);

    (void)server;
    (void)name;
    (void)type;
    memcpy(answer, bytes, SW_MIN(len, size));
    return SW_MIN(len, size);
}

void network_pause(unsigned ms)
{
    (void)ms;
}

static Swarm__V1__AcmeRequest *request_new(bool by_dns)
{
    static Swarm__V1__TlsKeyPair *pair;
    Swarm__V1__AcmeRequest *q = pb_new(&swarm__v1__acme_request__descriptor);

    if (pair == NULL)
        pair = x509_create_ca("fuzz", 1000000000);
    q->name = sw_strdup("a.test");
    q->pair = pb_clone(pair);
    q->settings = pb_new(&swarm__v1__acme_settings__descriptor);
    q->settings->url = sw_strdup("https://ca.test");
    q->account = pb_new(&swarm__v1__acme_account__descriptor);
    q->account->key = sw_strdup(pair->key);
    q->account->next_key = sw_strdup(pair->key);
    q->order = pb_new(&swarm__v1__acme_order__descriptor);
    q->order->key = sw_strdup(pair->key);
    q->order->url = sw_strdup(q->settings->url);
    q->order->challenge_url = sw_strdup(q->settings->url);
    if (by_dns) {
        q->settings->dns = sw_strdup("cloudflare:token");
        q->txt = pb_new(&swarm__v1__acme_txt_record__descriptor);
        q->txt->name = sw_strdup("_acme-challenge.a.test");
        q->txt->value = sw_strdup("v");
        q->order->txt = pb_clone(q->txt);
    }
    return q;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AcmeRequest *q = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AcmeReply *reply = NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf packed = SW_BUF_INIT;

    if (size == 0)
        return 0;
    input = data + 1;
    input_end = data + size;
    q = request_new((data[0] & 16) != 0);
    q->step = data[0] & 15;
    q->pem = sw_strndup((const char *)input, size - 1);
    reply = acme_step_run(q);
    ERR_clear_error();
    if (pb_pack(reply, &packed) == 0)
        pb_free(cert_reply_decode(q->step, packed.data, packed.len));
    pb_free(cert_reply_decode(q->step, data + 1, size - 1));
    return 0;
}
