/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/service/data_refusals.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/json/member.h"
#include "manager/api/control/replicated/mounts.h"
#include "manager/view/service_labels.h"
#include "proto/pb.h"

#define DEPLOY_SERVICES_MAX 1000
#define MESSAGE_BYTES_MAX   4096 /* further refusals are left to the next request */

static const struct view_service *service_of(const struct api *a,
                                             const Swarm__V1__ServiceSpec *spec)
{
    return spec->annotations != NULL
               ? view_as_service(view_by_name(a->view, VIEW_SERVICE, spec->annotations->name))
               : NULL;
}

/* @out has an entry for each specification. */
static void find_refusals(const struct api *a, const struct http_request *req,
                          struct data_deploy deploy, struct sw_strs *out)
{
    for (size_t i = 0; i < deploy.n_specs; i++) {
        const struct view_service *s = service_of(a, deploy.specs[i]);

        replicated_mounts_resolve(a->view, deploy.specs[i], s != NULL ? s->s->spec : NULL, NULL);
    }
    deploy.view = a->view;
    deploy.dropped = http_query(req, "dropped");
    data_refuse(&deploy, out);
}

bool api_refuse_for_data(const struct api *a, struct http_request *req,
                         const Swarm__V1__ServiceSpec *spec, const struct view_service *s)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *copy = pb_clone(spec);
    SW_CLEANUP(sw_strs_fini) struct sw_strs refusals = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const bool is_previewed = http_query_bool(req, "previewed", false);

    if (service_of(a, spec) != s) /* the error for a name that is taken or changed comes first */
        return false;
    find_refusals(
        a, req,
        (struct data_deploy){ .specs = &copy,
                              .n_specs = 1,
                              .scope = is_previewed ? DATA_DEPLOY_PREVIEWED : DATA_DEPLOY_REQUEST },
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

struct specs {
    Swarm__V1__ServiceSpec **v;
    size_t n;
};

static void specs_fini(struct specs *l)
{
    for (size_t i = 0; i < l->n; i++)
        pb_free(l->v[i]);
    sw_free(l->v);
}

static int read_specs(const struct http_request *req, struct specs *out, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs ignored = { 0 };
    json_auto_t *body = NULL;
    const json_t *list;

    if (http_body_json(req, false, &body, err) < 0)
        return err->code;
    list = docker_json_get(body, "Services");
    if (!json_is_array(list) || json_array_size(list) > DEPLOY_SERVICES_MAX)
        return sw_err_set(err, SW_E_INVALID, "Services must be a list of at most %d specifications",
                          DEPLOY_SERVICES_MAX);
    for (size_t i = 0; i < json_array_size(list); i++) {
        Swarm__V1__ServiceSpec *spec = pb_new(&swarm__v1__service_spec__descriptor);

        pb_add(&out->n, &out->v, spec);
        if (codec_read_request(&codec_service_spec, spec, json_array_get(list, i), NULL, &ignored,
                               err) < 0)
            return err->code;
        if (spec->task == NULL || spec->task->container == NULL)
            return sw_err_set(err, SW_E_INVALID, "mismatched Runtime and *Spec fields");
    }
    return 0;
}

void api_reply_data_refusals(const struct api *a, struct http_request *req)
{
    SW_CLEANUP(specs_fini) struct specs specs = { 0 };
    SW_CLEANUP(sw_free_ptr) struct sw_strs *refusals = NULL;
    struct sw_err err;
    json_t *list;

    if (read_specs(req, &specs, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    refusals = sw_calloc(specs.n + 1, sizeof(*refusals));
    find_refusals(a, req,
                  (struct data_deploy){ .specs = specs.v,
                                        .n_specs = specs.n,
                                        .prunes = http_query_bool(req, "prune", false),
                                        .scope = DATA_DEPLOY_WHOLE },
                  refusals);
    list = json_array();
    for (size_t i = 0; i < specs.n; i++) {
        for (size_t k = 0; k < refusals[i].n; k++)
            (void)json_array_append_new(list, json_pack("{s:s?,s:s}", "Service",
                                                        service_labels(specs.v[i]).service,
                                                        "Message", refusals[i].v[k]));
        sw_strs_fini(&refusals[i]);
    }
    http_reply_json(req, 200, json_pack("{s:o}", "Refusals", list));
}
