/* SPDX-License-Identifier: Apache-2.0
 *
 *   OBJECTS --> SERVICES --> TOGETHER --> COMMITTING --> the plan
 *                 ^--'          |            ^--'
 *                               '--> the plan, after a refusal or in a dry run; or copy.c
 *
 * Each arrow is a turn of the loop. Until COMMITTING has proposed the record, nothing has been changed.
 * An upload stays in INDEXES or CHUNKS, until it has nothing more to propose. */
#include "manager/api/stack/routes.h"

#include <string.h>

#include "common/base/macro.h"
#include "common/http/object_name.h"
#include "common/http/peer.h"
#include "common/project/chunks.h"
#include "common/rules/limit.h"
#include "common/rules/name.h"
#include "manager/api/service/zones.h"
#include "manager/api/stack/replicate.h"
#include "manager/api/stack/request.h"
#include "manager/status/problems/object_state.h"
#include "manager/view/node/release.h"
#include "proto/pb.h"

#define SERVICES_PER_TURN 16
#define COMMITS_MAX       16 /* of one request or the same chunks; all but two follow a conflict */
#define PAUSE_MS          50
#define PAUSES_MAX        100

enum stage { OBJECTS, SERVICES, TOGETHER, COMMITTING, INDEXES, CHUNKS };

struct submission {
    struct stack_request r;
    struct sw_list link;      /* api.stack_requests, until it is answered and decided */
    struct http_request *req; /* NULL once it is answered */
    char *name, *author;
    struct sw_turn turn;
    struct sw_timer deadline, pause;
    enum stage stage;
    size_t next;     /* service, or byte of the chunks */
    size_t proposed; /* where the chunks of the last proposal end */
    unsigned n_commits, n_pauses;
    bool is_proposing, has_record;
    bool copies; /* the data of "DataFrom", after the checks of a dry run */
};

static void finish(struct submission *s)
{
    s->req = NULL;
    sw_turn_fini(&s->turn);
    sw_timer_fini(&s->deadline);
    sw_timer_fini(&s->pause);
    if (s->is_proposing) /* on_decided() comes back here */
        return;
    sw_list_del(&s->link);
    stack_request_fini(&s->r);
    sw_free(s->name);
    sw_free(s->author);
    sw_free(s);
}

static void fail(struct submission *s, const struct sw_err *err)
{
    if (err->code == SW_E_NO_LEADER)
        api_put_off(s->r.a, s->req, err);
    else
        http_reply_err(s->req, err);
    finish(s);
}

static void reply_plan(struct submission *s)
{
    const struct stack_request *r = &s->r;
    json_t *plan = json_pack("{s:O,s:O,s:O}", "Refusals", r->refusals, "Missing", r->missing,
                             "Objects", r->objects);

    if (r->serial != 0)
        (void)json_object_update_new(plan, json_pack("{s:I,s:I}", "Serial", (json_int_t)r->serial,
                                                     "Revision", (json_int_t)r->revision));
    if (json_array_size(r->subpaths) > 0)
        (void)json_object_set(plan, "Subpaths", r->subpaths);
    state_put_int(plan, "Restores", (int64_t)r->restores);
    state_put_int(plan, "Room", (int64_t)r->room_bytes);
    if (s->stage != INDEXES && json_array_size(r->refusals) + json_array_size(r->missing) > 0)
        http_set_refused(s->req);
    http_reply_json(s->req, 200, plan);
    finish(s);
}

static void on_deadline(void *arg)
{
    struct submission *s = arg;

    http_reply_error(s->req, 500,
                     "rpc error: code = DeadlineExceeded desc = the write is not decided after %d "
                     "s: it may still happen",
                     API_DEADLINE_MS / 1000);
    finish(s);
}

static void on_decided(void *arg, uint64_t index, const struct sw_err *err)
{
    struct submission *s = arg;
    const bool lost_race =
        err->code == SW_E_SEQUENCE || err->code == SW_E_CONFLICT || err->code == SW_E_NOT_FOUND;

    (void)index;
    s->is_proposing = false;
    if (s->req != NULL)
        sw_timer_stop(&s->deadline);
    if (err->code == 0 && s->stage == CHUNKS) {
        s->next = s->proposed;
        s->n_commits = 0;
    }
    if (s->req == NULL)
        finish(s);
    else if (err->code == 0 && s->has_record)
        reply_plan(s);
    else if (err->code == 0 || (lost_race && s->n_commits < COMMITS_MAX))
        sw_turn_ask(&s->turn);
    else
        fail(s, err);
}

static int add_chunks(struct submission *s, struct txn *x, struct sw_err *err)
{
    size_t len;
    const uint8_t *body = (const uint8_t *)http_body(s->req, &len), *at = body + s->next;

    if (stack_upload_chunks(s->r.a->view, &at, body + len, x, err) < 0)
        return err->code;
    s->proposed = (size_t)(at - body);
    return 0;
}

static void commit(struct submission *s)
{
    struct txn *x = control_txn(s->r.a->control);
    struct sw_err err;
    const int r = s->stage == INDEXES  ? stack_upload_indexes(&s->r, x, &err)
                  : s->stage == CHUNKS ? add_chunks(s, x, &err)
                                       : stack_commit(&s->r, x, &err);

    if (r < 0 || txn_len(x) == 0) {
        txn_free(x);
        if (r < 0)
            fail(s, &err);
        else if (s->stage == CHUNKS && s->proposed > s->next) /* they are stored already */
            on_decided(s, 0, &(struct sw_err){ 0 });
        else
            reply_plan(s);
        return;
    }
    s->has_record = s->stage == COMMITTING && r == 0;
    s->n_commits++;
    if (proposer_propose_all(s->r.a->control->proposer, x, on_decided, s, &err) < 0) {
        fail(s, &err);
        return;
    }
    s->is_proposing = true;
    sw_timer_start(&s->deadline, API_DEADLINE_MS);
}

/* Return: false if the request has been taken over, until the leader has read a time zone. */
static bool check_posted_service(struct submission *s)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };
    const struct view_service *stored;
    Swarm__V1__StackService *item;

    stack_read_service(&s->r, s->next, &item, &warnings);
    if (item == NULL)
        return true;
    stack_draft_add_service(&s->r.draft.services, item);
    stored = view_service_by_name(s->r.a->view, item->spec->annotations->name);
    if (!api_zones_attach(s->r.a, s->req, item->spec, stored != NULL ? stored->s->spec : NULL))
        return false;
    stack_check_service(&s->r, item, &warnings);
    return true;
}

/* Return: as check_posted_service(). */
static bool check_services(struct submission *s)
{
    const struct stack_draft *d = &s->r.draft;
    const bool is_deploy = s->r.kind == STACK_KIND(DEPLOY);
    const size_t n = is_deploy ? json_array_size(json_object_get(s->r.body, "Services"))
                               : d->services.n + d->kept.n;

    for (const size_t end = SW_MIN(n, s->next + SERVICES_PER_TURN); s->next < end; s->next++) {
        const size_t i = s->next;

        if (!is_deploy) {
            stack_claims_add_service(&s->r, stack_draft_service_at(d, i)->service->spec, nullptr);
            stack_check_service(&s->r, stack_draft_service_at(d, i)->service, NULL);
        } else if (!check_posted_service(s)) {
            return false;
        }
    }
    if (s->next == n)
        s->stage = TOGETHER;
    return true;
}

static void step(void *arg)
{
    struct submission *s = arg;
    struct stack_request *r = &s->r;
    struct sw_err err;

    switch (s->stage) {
    case OBJECTS:
        if (stack_read(r, &err) < 0) {
            fail(s, &err);
            return;
        }
        stack_check_objects(r);
        s->stage = SERVICES;
        break;
    case SERVICES:
        if (!check_services(s)) {
            finish(s);
            return;
        }
        break;
    case TOGETHER:
        if (stack_replicate_awaits_nodes(r) && s->n_pauses++ < PAUSES_MAX) {
            sw_timer_start(&s->pause, PAUSE_MS);
            return;
        }
        stack_check_together(r);
        if (r->kind != STACK_KIND(REMOVAL) && !r->is_dry_run && !s->copies)
            stack_check_migrations(r);
        /* A later deploy may have caused the refusals, as by collecting this one's files. */
        if (json_array_size(r->refusals) > 0 && stack_check_base(r, false, &err) < 0) {
            fail(s, &err);
            return;
        }
        if (s->copies) {
            if (stack_copy_start(r, s->req, &err) < 0)
                fail(s, &err);
            else
                finish(s);
            return;
        }
        if (r->is_dry_run || json_array_size(r->refusals) + json_array_size(r->missing) > 0) {
            reply_plan(s);
            return;
        }
        s->stage = COMMITTING;
        break;
    case COMMITTING:
    case INDEXES:
    case CHUNKS:
        commit(s);
        return;
    }
    sw_turn_ask(&s->turn);
}

/* A follower checks the release too, because a leader of the previous one lacks these routes. */
static bool enter(struct api *a, struct http_request *req)
{
    const bool forwards = !a->o.is_leader(a->o.arg) && a->o.has_leader(a->o.arg);
    struct sw_err err;

    if (forwards ? http_refuse(req) || !api_await_state(a, req) : !api_enter(a, req))
        return false;
    if (release_check(a->view, "a deploy", &err) < 0 ||
        sw_name_data(http_arg(req, "name"), &err) < 0) {
        http_reply_err(req, &err);
        return false;
    }
    return !forwards || api_enter(a, req);
}

static void submit(struct api *a, struct http_request *req, Swarm__V1__StackAttempt__Kind kind,
                   enum stage stage)
{
    struct submission *s;
    json_t *body = NULL;
    struct sw_err err;

    if (!enter(a, req))
        return;
    if (kind != STACK_KIND(REMOVAL) && stage != CHUNKS &&
        http_body_json(req, kind == STACK_KIND(ROLLBACK), &body, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    s = sw_calloc(1, sizeof(*s));
    s->req = req;
    s->stage = stage;
    s->copies = kind == STACK_KIND(DEPLOY) && strcmp(strrchr(http_path(req), '/'), "/copy") == 0 &&
                !http_query_bool(req, "dry-run", false);
    s->name = sw_strdup(http_arg(req, "name"));
    s->author = sw_strdup(http_author(req) != NULL ? http_author(req) : "");
    s->r =
        (struct stack_request){ .a = a,
                                .name = s->name,
                                .author = s->author,
                                .kind = kind,
                                .is_dry_run = http_query_bool(req, "dry-run", false) || s->copies,
                                .body = body };
    stack_request_init(&s->r);
    sw_list_push_back(&a->stack_requests, &s->link);
    sw_timer_init(&s->deadline, a->o.loop, on_deadline, s);
    sw_timer_init(&s->pause, a->o.loop, step, s);
    sw_turn_init(&s->turn, a->o.loop, step, s);
    sw_turn_share(&s->turn, a->o.turns);
    sw_turn_ask(&s->turn);
}

void api_stack_requests_stop(struct api *a)
{
    sw_list_each_safe(l, &a->stack_requests)
    {
        struct submission *s = sw_list_entry(l, struct submission, link);

        sw_list_del(l);
        if (s->req == NULL)
            continue;
        http_reply_error(s->req, 503, "this manager is stopping");
        finish(s);
    }
}

struct stack_judge *api_stack_judge(const struct api *a)
{
    return a->judge;
}

bool api_stack_proposes_indexes(const struct api *a)
{
    sw_list_each(l, &a->stack_requests)
    {
        const struct submission *s = sw_list_entry(l, struct submission, link);

        if (s->stage == INDEXES && s->is_proposing)
            return true;
    }
    return false;
}

static void deploy(struct http_request *req, void *arg)
{
    submit(arg, req, STACK_KIND(DEPLOY), OBJECTS);
}

static void rollback(struct http_request *req, void *arg)
{
    submit(arg, req, STACK_KIND(ROLLBACK), OBJECTS);
}

static void remove_stack(struct http_request *req, void *arg)
{
    submit(arg, req, STACK_KIND(REMOVAL), OBJECTS);
}

static void upload_indexes(struct http_request *req, void *arg)
{
    submit(arg, req, STACK_KIND(DEPLOY), INDEXES);
}

static void upload_chunks(struct http_request *req, void *arg)
{
    submit(arg, req, STACK_KIND(DEPLOY), CHUNKS);
}

static void reply_digest(struct http_request *req, const char *id)
{
    char hex[2 * SW_SHA256_BYTES + 1];
    uint8_t digest[SW_SHA256_BYTES];
    size_t n;
    const char *body = http_body(req, &n);

    (void)id;
    sw_sha256(body, n, digest);
    sw_hex(digest, sizeof(digest), hex);
    http_reply_json(req, 200, json_pack("{s:s}", "Digest", hex));
}

static void on_content_decided(void *write, uint64_t index, const struct sw_err *err)
{
    (void)index;
    /* Another request has stored the same content. */
    api_done(write, "", err->code == SW_E_CONFLICT ? &(struct sw_err){ 0 } : err);
}

static void upload(struct http_request *req, void *arg)
{
    struct api *a = arg;
    SW_CLEANUP(stack_writer_fini)
    struct stack_writer w = { .view = a->view, .stack = http_arg(req, "name") };
    struct api_write *write = enter(a, req) ? api_write_new(a, req, reply_digest) : NULL;
    char digest[2 * SW_SHA256_BYTES + 1];
    ProtobufCBinaryData data;
    struct sw_err err;
    int r;

    if (write == NULL)
        return;
    data.data = (uint8_t *)(uintptr_t)http_body(req, &data.len);
    w.txn = control_txn(a->control);
    (void)stack_write_content(&w, data, digest);
    r = proposer_propose_all(a->control->proposer, w.txn, on_content_decided, write, &err);
    if (r < 0)
        api_done(write, "", r == SW_E_NOT_MODIFIED ? &(struct sw_err){ 0 } : &err);
}

const struct http_route api_stack_write_routes[] = {
    { "POST", "/stacks/{name}/content", upload, HTTP_BODY_WHOLE, SW_CONFIG_BYTES_MAX },
    { "POST", "/stacks/{name}/indexes", upload_indexes, HTTP_BODY_WHOLE, 0 },
    { "POST", "/stacks/{name}/chunks", upload_chunks, HTTP_BODY_WHOLE, SW_CHUNKS_UPLOAD_BYTES_MAX },
    { "POST", "/stacks/{name}/deploy", deploy, HTTP_BODY_WHOLE, 0 },
    { "POST", "/stacks/{name}/copy", deploy, HTTP_BODY_WHOLE, 0 },
    { "POST", "/stacks/{name}/rollback", rollback, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/stacks/{name}", remove_stack, HTTP_BODY_WHOLE, 0 },
    {},
};
