/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/stack/claims.h"

#include <string.h>

#include "common/base/time.h"
#include "common/rules/name.h"
#include "common/rules/task_status.h"
#include "manager/api/api_priv.h"
#include "manager/api/codec/spec_codec.h"
#include "manager/api/control/put.h"
#include "manager/api/control/submit.h"
#include "manager/api/stack/known_images.h"
#include "manager/api/stack/request.h"
#include "manager/storage/claims/alias.h"
#include "manager/storage/claims/decide.h"
#include "manager/view/node/release.h"
#include "manager/view/stack/stack.h"
#include "proto/pb.h"

static constexpr size_t DECISIONS_MAX = 256; /* in one request */
static constexpr size_t PATH_BYTES_MAX = 255;
/* Of a remote's key, this many characters stand for its path. */
static constexpr size_t REMOTE_PATH_CHARS = 12;

void stack_claims_resolve(const struct view *v, Swarm__V1__ServiceSpec *spec, const char *volumes,
                          bool is_stored, struct data_facts *out)
{
    json_auto_t *paths = volumes != nullptr ? json_loads(volumes, 0, nullptr) : nullptr;
    const Swarm__V1__StackImage *known =
        json_is_array(paths) ? nullptr : known_images_find(v, spec);

    out->declared = aliases_apply(v, spec, is_stored);
    out->knows_image = json_is_array(paths) || known != nullptr;
    for (size_t i = 0; known != nullptr && i < known->n_volumes; i++)
        sw_strs_add(&out->image_volumes, known->volumes[i]);
    for (size_t i = 0; i < json_array_size(paths) && i < SW_TASK_IMAGE_VOLUMES_MAX; i++) {
        const char *path = json_string_value(json_array_get(paths, i));
        struct sw_err ignored;

        if (path != nullptr && *path == '/' && strlen(path) <= PATH_BYTES_MAX &&
            sw_name_lines("VOLUME", &path, 1, &ignored) == 0)
            sw_strs_add(&out->image_volumes, path);
    }
}

/* ---- projects -------------------------------------------------------------------------------- */

static bool both_have(const json_t *a, const json_t *b, const char *member)
{
    return json_array_size(json_object_get(a, member)) > 0 &&
           json_array_size(json_object_get(b, member)) > 0;
}

/* Whether two entries agree in their first @n characters. */
static bool have_common(const json_t *a, const json_t *b, const char *member, size_t n)
{
    constexpr size_t ENTRIES_MAX = 16;

    for (size_t i = 0; i < ENTRIES_MAX * ENTRIES_MAX; i++) {
        const char *x =
            json_string_value(json_array_get(json_object_get(a, member), i / ENTRIES_MAX));
        const char *y =
            json_string_value(json_array_get(json_object_get(b, member), i % ENTRIES_MAX));

        if (x != nullptr && y != nullptr && strncmp(x, y, n) == 0)
            return true;
    }
    return false;
}

static enum data_project compare_directories(const json_t *a, const json_t *b)
{
    /* With Git the directory says nothing, because a CI runner may use one for all repositories. */
    if (!both_have(a, b, "Paths"))
        return have_common(a, b, "Directories", SIZE_MAX) ? DATA_PROJECT_SAME
                                                          : DATA_PROJECT_UNKNOWN;
    if (!have_common(a, b, "Remotes", SIZE_MAX)) {
        if (!both_have(a, b, "Roots")) /* a shallow clone */
            return DATA_PROJECT_UNKNOWN;
        if (!have_common(a, b, "Roots", SIZE_MAX))
            return DATA_PROJECT_OTHER;
        /* Two clones of one template, or a repository that was renamed together with its project. */
        if (both_have(a, b, "Remotes") && !have_common(a, b, "Remotes", REMOTE_PATH_CHARS))
            return DATA_PROJECT_UNKNOWN;
    }
    /* The directory in the repository gives a project its name, so it may be what was renamed. */
    return have_common(a, b, "Paths", SIZE_MAX) ? DATA_PROJECT_SAME : DATA_PROJECT_UNKNOWN;
}

enum data_project stack_claims_compare_projects(const json_t *a, const json_t *b)
{
    const char *x = json_string_value(json_object_get(a, "StackFile"));
    const char *y = json_string_value(json_object_get(b, "StackFile"));
    const enum data_project project =
        compare_directories(json_object_get(a, "Project"), json_object_get(b, "Project"));

    /* The working directory says nothing about a file on standard input. */
    if ((x != nullptr && strcmp(x, "-") == 0) || (y != nullptr && strcmp(y, "-") == 0))
        return DATA_PROJECT_UNKNOWN;
    /* One directory often has the files of many stacks, such as shop.yml and blog.yml. */
    return project == DATA_PROJECT_SAME && x != nullptr && y != nullptr && strcmp(x, y) != 0
               ? DATA_PROJECT_UNKNOWN
               : project;
}

/* ---- a request for a stack ------------------------------------------------------------------- */

void stack_claims_add_service(struct stack_request *r, Swarm__V1__ServiceSpec *spec,
                              const char *volumes)
{
    struct data_facts *facts;

    if (sw_strmap_get(&r->facts, spec->annotations->name) != nullptr)
        return;
    facts = sw_calloc(1, sizeof(*facts));
    stack_claims_resolve(r->a->view, spec, volumes, r->kind != STACK_KIND(DEPLOY), facts);
    sw_strmap_set(&r->facts, spec->annotations->name, facts);
}

struct data_facts *stack_claims_facts(const struct stack_request *r)
{
    const size_t n = r->draft.services.n + r->draft.kept.n;
    struct data_facts *all = sw_calloc(n + 1, sizeof(*all));

    for (size_t i = 0; i < n; i++) {
        const struct data_facts *facts = sw_strmap_get(
            &r->facts, stack_draft_service_at(&r->draft, i)->service->spec->annotations->name);

        if (facts != nullptr)
            all[i] = *facts;
    }
    return all;
}

void stack_claims_describe(const struct stack_request *r, const Swarm__V1__ServiceSpec *spec,
                           json_t *entry)
{
    const struct data_facts *facts = sw_strmap_get(&r->facts, spec->annotations->name);
    json_auto_t *task = nullptr;

    if (facts == nullptr || facts->declared == nullptr)
        return;
    task = codec_write(&codec_task_spec, spec->task);
    (void)json_object_set(entry, "Mounts",
                          json_object_get(json_object_get(task, "ContainerSpec"), "Mounts"));
}

enum data_project stack_claims_project_of(const void *request, const char *stack)
{
    const struct stack_request *r = request;
    const Swarm__V1__Stack *record = stack_find(r->a->view, stack);
    const Swarm__V1__RemovedStack *removed = resource_get(r->a->view, RESOURCE_STACK_REMOVED, stack,
                                                          &swarm__v1__removed_stack__descriptor);
    json_auto_t *inputs = json_loads(record != nullptr    ? record->inputs
                                     : removed != nullptr ? removed->inputs
                                                          : "",
                                     0, nullptr);

    return stack_claims_compare_projects(json_object_get(r->body, "Inputs"), inputs);
}

void stack_claims_fini(struct stack_request *r)
{
    struct data_facts *facts;

    for (size_t it = 0; (facts = sw_map_next(&r->facts, &it)) != nullptr;) {
        data_facts_fini(facts);
        sw_free(facts);
    }
    sw_map_fini(&r->facts);
}

/* ---- POST /stacks/{name}/claims -------------------------------------------------------------- */

struct decision {
    char *stack;
    json_t *body;
};

static void decision_free(void *op)
{
    struct decision *d = op;

    json_decref(d->body);
    sw_free(d->stack);
    sw_free(d);
}

static int decide(struct claims_decision *d, const json_t *body, struct sw_err *err)
{
    const json_t *claims = json_object_get(body, "Claim"),
                 *releases = json_object_get(body, "Release");
    const size_t n = json_array_size(claims) + json_array_size(releases);
    const json_t *each;
    size_t i;

    if (n == 0 || n > DECISIONS_MAX)
        return sw_err_set(err, SW_E_INVALID,
                          "Claim and Release must have 1 to %zu entries together", DECISIONS_MAX);
    json_array_foreach(claims, i, each)
    {
        const char *data = json_string_value(json_object_get(each, "Data"));
        const char *place = json_string_value(json_object_get(each, "Place"));

        if (data == nullptr || place == nullptr)
            return sw_err_set(err, SW_E_INVALID, "each entry of Claim needs Data and Place");
        if (sw_name_lines("a claim", (const char *[]){ data, place }, 2, err) < 0 ||
            claims_pass(d, data, place, err) < 0)
            return err->code;
    }
    json_array_foreach(releases, i, each)
    {
        const char *what = json_string_value(each);

        if (what == nullptr)
            return sw_err_set(err, SW_E_INVALID, "each entry of Release must be a string");
        if (sw_name_lines("a release", &what, 1, err) < 0 || claims_release(d, what, err) < 0)
            return err->code;
    }
    return 0;
}

static bool has_written(const struct claims_decision *d)
{
    for (size_t i = 0; i < d->all->n_claims; i++) {
        if (*d->all->claims[i]->service != '\0' &&
            claim_data(d->view, d->all->claims[i], 0).node != 0)
            return true;
    }
    return false;
}

/* Docker's client creates its secrets before a service is refused. Such a one is replaced, unless data may need it. */
static int pass_secret(struct control *c, const struct claims_decision *d, size_t i, struct txn *x,
                       struct sw_strs *warnings, struct sw_err *err)
{
    const char *name = d->secrets.v[i + 1];
    const struct view_object *from = view_by_name(c->view, VIEW_SECRET, d->secrets.v[i]);
    const struct view_object *to = view_by_name(c->view, VIEW_SECRET, name);
    const Swarm__V1__SecretSpec *has =
        to != nullptr ? ((const Swarm__V1__Secret *)to->msg)->spec : nullptr;
    Swarm__V1__Annotations annotations = SWARM__V1__ANNOTATIONS__INIT;
    Swarm__V1__SecretSpec spec = SWARM__V1__SECRET_SPEC__INIT;
    ProtobufCBinaryData data;

    if (from == nullptr)
        return 0;
    data = ((const Swarm__V1__Secret *)from->msg)->spec->data;
    if (has == nullptr) {
        /* The deploy marks it as generated, and keeps its content. */
        annotations.name = d->secrets.v[i + 1];
        spec.annotations = &annotations;
        return control_data_put(c, x, &(struct stack_file){ VIEW_SECRET, &spec, data, "" }, err);
    }
    if (has->data.len == data.len &&
        (data.len == 0 || memcmp(has->data.data, data.data, data.len) == 0))
        return 0;
    if (has->generator != nullptr && !stack_object_is_used(c->view, to->key) && !has_written(d)) {
        Swarm__V1__Secret *edit = txn_edit(x, to);

        pb_set_bytes(&edit->spec->data, data.data, data.len);
    } else {
        sw_strs_take(warnings, sw_asprintf("secret %s exists and keeps its content, although the "
                                           "data may need that of %s",
                                           name, d->secrets.v[i]));
    }
    return 0;
}

static int add_decision(struct control *c, const struct decision *op, struct txn *x,
                        struct sw_strs *warnings, struct sw_err *err)
{
    SW_CLEANUP(claims_decision_fini)
    struct claims_decision d = { .view = c->view,
                                 .stack = op->stack,
                                 .all = claims_now(c->view, op->stack, sw_now_ns()) };

    if (decide(&d, op->body, err) < 0)
        return err->code;
    for (size_t i = 0; i < d.secrets.n; i += 2) {
        if (pass_secret(c, &d, i, x, warnings, err) < 0)
            return err->code;
    }
    claims_write(c->view, op->stack, d.all, x);
    return 0;
}

static int make(struct control *c, void *op, const struct view_object *, struct txn *x,
                struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs ignored = {};

    return add_decision(c, op, x, &ignored, err);
}

/* Return: 1 if it changes something; 0 if it is stored already; < 0. */
static int try_decision(struct control *c, const struct decision *op, struct sw_strs *warnings,
                        struct sw_err *err)
{
    struct txn *unused = control_txn(c);
    const int r = add_decision(c, op, unused, warnings, err);
    const bool changes = txn_len(unused) > 0;

    txn_free(unused);
    return r < 0 ? r : changes;
}

static void on_post(struct http_request *req, void *arg)
{
    static const struct control_change how = { VIEW_CLUSTER, make, decision_free };
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = {};
    struct api *a = arg;
    struct decision *op;
    struct api_write *w;
    struct sw_err err;
    json_t *body;
    int r;

    if (!api_enter(a, req))
        return;
    if (release_check(a->view, "a decision about data", &err) < 0 ||
        sw_name_data(http_arg(req, "name"), &err) < 0 ||
        http_body_json(req, false, &body, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    op = sw_malloc(sizeof(*op));
    *op = (struct decision){ sw_strdup(http_arg(req, "name")), body };
    r = try_decision(a->control, op, &warnings, &err);
    w = api_write_new(a, req, api_ok_warnings);
    api_write_warn(w, api_warnings_json(&warnings));
    if (r <= 0)
        decision_free(op);
    if (r == 0)
        api_done(w, "", &(struct sw_err){});
    else if (r < 0 || control_change_cluster(a->control, &how, op, api_done, w, &err) < 0)
        api_refuse(w, &err);
}

/* ---- GET /stacks/{name}/claims --------------------------------------------------------------- */

static void on_get(struct http_request *req, void *arg)
{
    static const char *const states[] = { "mounted", "orphaned", "left" };
    const Swarm__V1__StackClaims *all;
    struct api *a = arg;
    json_t *claims, *aliases;

    if (!api_enter(a, req))
        return;
    all = claims_stored(a->view, http_arg(req, "name"));
    claims = json_array();
    aliases = json_array();
    for (size_t i = 0; i < all->n_claims; i++) {
        const Swarm__V1__StackClaim *c = all->claims[i];

        (void)json_array_append_new(
            claims, json_pack("{s:s,s:s,s:s,s:s,s:b}", "Service", c->service, "Target", c->target,
                              "Source", c->source, "State", states[(unsigned)c->state % 3],
                              "Released", c->is_released));
    }
    for (size_t i = 0; i < all->n_aliases; i++) {
        const Swarm__V1__StackAlias *each = all->aliases[i];

        (void)json_array_append_new(aliases, json_pack("{s:s,s:s,s:s,s:s}", "Name", each->name,
                                                       "Service", each->service, "Target",
                                                       each->target, "Source", each->source));
    }
    http_reply_json(req, 200, json_pack("{s:o,s:o}", "Claims", claims, "Aliases", aliases));
}

/* GET /stacks/claims/taken: the data that stacks have under another name than its own, and have not left. */
static void on_taken(struct http_request *req, void *arg)
{
    struct api *a = arg;
    json_t *list;

    if (!api_enter(a, req))
        return;
    list = json_array();
    resource_each(r, a->view, RESOURCE_STACK_CLAIMS)
    {
        const Swarm__V1__StackClaims *all = claims_stored(a->view, r->name);

        for (size_t i = 0; i < all->n_aliases; i++) {
            const char *source = all->aliases[i]->source;

            if (claims_own_part(r->name, source) == nullptr &&
                (claims_find(all, nullptr, source, CLAIM_STATE(MOUNTED)) != nullptr ||
                 claims_find(all, nullptr, source, CLAIM_STATE(LEFT)) == nullptr))
                (void)json_array_append_new(
                    list, json_pack("{s:s,s:s}", "Stack", r->name, "Source", source));
        }
    }
    http_reply_json(req, 200, list);
}

const struct http_route api_stack_claims_routes[] = {
    { "GET", "/stacks/{name}/claims", on_get, HTTP_BODY_WHOLE, 0 },
    { "GET", "/stacks/claims/taken", on_taken, HTTP_BODY_WHOLE, 0 },
    { "POST", "/stacks/{name}/claims", on_post, HTTP_BODY_WHOLE, 0 },
    {},
};
