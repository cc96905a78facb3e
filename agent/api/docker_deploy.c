/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/docker_deploy.h"

#include <inttypes.h>
#include <stdio.h>

#include "common/base/id.h"
#include "common/base/text.h"
#include "common/http/docker.h"
#include "common/http/observe.h"
#include "common/http/peer.h"
#include "common/rules/label.h"

static bool lists_one_stack(const struct http_request *req)
{
    struct docker_filters *filters;
    const char *const *labels;
    struct sw_err ignored;
    bool result;
    size_t n;

    if (docker_filters_parse(&filters, http_query(req, "filters"), nullptr, &ignored) < 0)
        return false;
    labels = docker_filters_get(filters, "label", &n);
    result = n == 1 && sw_text_starts(labels[0], SW_LABEL_STACK "=");
    docker_filters_free(filters);
    return result;
}

void docker_deploy_note_list(const struct http_request *req)
{
    uint64_t *number = http_connection_note(req);

    if (number == nullptr)
        return;
    *number = 0;
    if (lists_one_stack(req))
        sw_random(number, sizeof(*number));
}

void docker_deploy_mark(struct http_request *req)
{
    const uint64_t *note = http_connection_note(req);
    const uint64_t number = note != nullptr ? *note : 0;
    char text[24];

    (void)snprintf(text, sizeof(text), "%" PRIu64, number);
    http_replace_request_header(req, DOCKER_DEPLOY_HEADER, number != 0 ? text : nullptr);
}
