/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/service/data_refusals.h"

#include <string.h>

#include "manager/api/control/replicated/mounts.h"
#include "proto/pb.h"

#define MESSAGE_BYTES_MAX 4096 /* further refusals are left to the next request */

static const struct view_service *service_of(const struct api *a,
                                             const Swarm__V1__ServiceSpec *spec)
{
    return spec->annotations != NULL
               ? view_as_service(view_by_name(a->view, VIEW_SERVICE, spec->annotations->name))
               : NULL;
}

bool api_refuse_for_data(const struct api *a, struct http_request *req,
                         const Swarm__V1__ServiceSpec *spec, const struct view_service *s)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *copy = pb_clone(spec);
    SW_CLEANUP(sw_strs_fini) struct sw_strs refusals = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    if (service_of(a, spec) != s) /* the error for a name that is taken or changed comes first */
        return false;
    replicated_mounts_resolve(a->view, copy, s != NULL ? s->s->spec : NULL, NULL);
    data_refuse(&(struct data_deploy){ .view = a->view,
                                       .specs = &copy,
                                       .n_specs = 1,
                                       .dropped = http_query(req, "dropped"),
                                       .scope = DATA_DEPLOY_REQUEST },
                &refusals);
    for (size_t i = 0; i < refusals.n; i++) {
        if (i == 0 || text.len + strlen(refusals.v[i]) < MESSAGE_BYTES_MAX)
            sw_buf_printf(&text, "%s%s", i > 0 ? "\n" : "", refusals.v[i]);
    }
    /* http_reply_error() could cut off a command. */
    if (refusals.n > 0)
        http_reply_json(req, 400, json_pack("{s:s}", "message", sw_buf_str(&text)));
    return refusals.n > 0;
}
