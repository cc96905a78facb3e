/* SPDX-License-Identifier: Apache-2.0
 * commit.c - turn a checked request into the next state of its stack's record. */
#include <string.h>

#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/json/member.h"
#include "manager/api/stack/known_images.h"
#include "manager/api/stack/project.h"
#include "manager/api/stack/replicate.h"
#include "manager/api/stack/request.h"
#include "manager/stack/removed.h"
#include "manager/stack/steps.h"
#include "proto/pb.h"

#define FOLDERS_MAX 8
#define PATIENCE_NS (600 * SW_NS_PER_S) /* unless the request has one */

/* As for any revision, only what it has changed counts. */
static bool found_services_work(const struct view *v, const Swarm__V1__Stack *stack,
                                const struct stack_draft *found)
{
    for (size_t i = 0; i < found->services.n; i++) {
        const Swarm__V1__StackService *item = found->services.v[i]->service;
        const struct view_service *s = view_service_by_name(v, item->spec->annotations->name);

        if ((stack_service_is_modified(v, s->s) ||
             stack_has_changed(stack, stack_member(v, s->s))) &&
            !stack_service_serves(s, item->is_step))
            return false;
    }
    return true;
}

/* A withdrawal or rollback must return to what ran before, also if no deploy had made that. */
static void record_found(const struct stack_request *r, struct stack_writer *w, Swarm__V1__Stack *s)
{
    SW_CLEANUP(stack_draft_fini) struct stack_draft found = { 0 };
    Swarm__V1__StackRevision *revision;

    if (!stack_draft_find(&found, w->view, r->name))
        return;
    revision = stack_add_revision(s, stack_write_draft(w, &found), stack_draft_fingerprint(&found),
                                  sw_now_ns());
    revision->origin = STACK_ORIGIN(FOUND);
    revision->result =
        found_services_work(w->view, s, &found) ? STACK_RESULT(WORKED) : STACK_RESULT(FAILED);
    s->target = revision->number;
    if (revision->result != STACK_RESULT(WORKED))
        return;
    s->good = revision->number;
    s->good_pass = s->pass;
}

/* A commit that changes nothing is the running one all the same: after a revert, the reverted commit is older. */
static void advance_commit(Swarm__V1__StackRevision *revision, const char *commit)
{
    if (commit[0] != '\0' && strncmp(revision->commit, commit, strcspn(commit, "-")) != 0)
        pb_set_string(&revision->commit, commit);
}

static void record_requested(struct stack_request *r, struct stack_writer *w, Swarm__V1__Stack *s,
                             uint64_t fingerprint)
{
    const uint64_t manifest = stack_write_draft(w, &r->draft);
    Swarm__V1__StackRevision *revision = stack_revision(s, s->target);

    if (revision == NULL || revision->fingerprint != fingerprint) {
        revision = stack_add_revision(s, manifest, fingerprint, sw_now_ns());
        revision->origin = r->restores != 0 ? STACK_ORIGIN(ROLLBACK) : STACK_ORIGIN(DEPLOY);
        revision->restores = r->restores;
        pb_set_string(&revision->author, r->author);
        pb_set_string(&revision->commit, r->restores != 0 && stack_revision(s, r->restores) != NULL
                                             ? stack_revision(s, r->restores)->commit
                                             : sw_json_text(r->body, "Commit"));
    } else if (r->kind == STACK_KIND(DEPLOY)) {
        advance_commit(revision, sw_json_text(r->body, "Commit"));
    }
    if (r->restores != 0)
        stack_take_completed(revision, stack_revision(s, r->restores));
    revision->manifest = manifest;
    if (revision->number != s->good) {
        revision->result = STACK_RESULT(PENDING);
        pb_set_string(&revision->failure, "");
    }
    s->target = revision->number;
}

static void record_inputs(const struct stack_request *r, Swarm__V1__Stack *s)
{
    const json_t *inputs = json_object_get(r->body, "Inputs");
    const char *folder = sw_json_text(r->body, "Folder");
    size_t n = 0;

    if (json_is_object(inputs)) {
        SW_CLEANUP(sw_free_ptr)
        char *text = sw_calloc(1, json_dumpb(inputs, NULL, 0, JSON_COMPACT) + 1);

        (void)json_dumpb(inputs, text, SIZE_MAX, JSON_COMPACT);
        pb_set_string(&s->inputs, text);
    }
    if (folder[0] == '\0')
        return;
    for (size_t i = 0; i < s->n_folders; i++) {
        if (strcmp(s->folders[i], folder) != 0 && i + FOLDERS_MAX > s->n_folders)
            s->folders[n++] = s->folders[i];
        else
            sw_free(s->folders[i]);
    }
    s->n_folders = n;
    pb_add(&s->n_folders, &s->folders, sw_strdup(folder));
}

static Swarm__V1__StackAttempt *new_attempt(const struct stack_request *r,
                                            const Swarm__V1__Stack *s)
{
    Swarm__V1__StackAttempt *a = pb_new(&swarm__v1__stack_attempt__descriptor);
    const int64_t patience_ns = sw_json_int(r->body, "Patience");

    a->kind = r->kind;
    a->phase = r->kind == STACK_KIND(REMOVAL) ? STACK_PHASE(REMOVING) : STACK_PHASE(APPLYING);
    a->revision = s->target;
    a->base_serial = s->serial;
    a->restores = r->restores;
    a->began_ns = (uint64_t)sw_now_ns();
    a->is_project = r->kind == STACK_KIND(DEPLOY) && docker_json_bool(r->body, "Project", false);
    a->patience_ns = patience_ns > 0 ? SW_MIN(patience_ns, INT64_MAX / 4) : PATIENCE_NS;
    pb_set_string(&a->author, r->author);
    return a;
}

static bool repeats_last_request(const struct stack_request *r, const Swarm__V1__Stack *s,
                                 uint64_t fingerprint)
{
    const Swarm__V1__StackRevision *last =
        s != NULL ? stack_revision(s, s->attempt->revision) : NULL;

    return last != NULL && json_object_get(r->body, "Base") != NULL &&
           s->attempt->kind == r->kind &&
           s->attempt->base_serial == (uint64_t)sw_json_int(r->body, "Base") &&
           last->fingerprint == fingerprint;
}

int stack_commit(struct stack_request *r, struct txn *x, struct sw_err *err)
{
    const struct view *v = r->a->view;
    const Swarm__V1__Stack *stored = stack_find(v, r->name);
    const uint64_t fingerprint = stack_draft_fingerprint(&r->draft);
    SW_CLEANUP(stack_writer_fini) struct stack_writer w = { .view = v, .stack = r->name, .txn = x };
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__Stack *s = stored != NULL ? pb_clone(stored) : pb_new(&swarm__v1__stack__descriptor);
    Swarm__V1__StackRevision *unfinished = stack_revision(s, s->target);
    Swarm__V1__StackAttempt *attempt;
    uint64_t running = 0;

    if (repeats_last_request(r, stored, fingerprint)) {
        r->serial = s->serial;
        r->revision = s->attempt->revision;
        return 0;
    }
    if (stack_check_base(r, false, err) < 0)
        return err->code;
    if (unfinished != NULL && unfinished->result == STACK_RESULT(PENDING))
        unfinished->result = STACK_RESULT(SUPERSEDED);
    if (r->kind == STACK_KIND(REMOVAL)) {
        s->target = s->good = 0;
    } else {
        record_found(r, &w, s);
        stack_note_completed(v, r->name, s);
        running = s->target;
        record_requested(r, &w, s, fingerprint);
    }
    if (w.is_cut)
        return STACK_COMMIT_ITEMS;
    attempt = new_attempt(r, s);
    if (r->kind != STACK_KIND(REMOVAL))
        stack_note_previous(v, r->name, s, running, attempt);
    pb_free(s->attempt);
    s->attempt = attempt;
    if (r->kind == STACK_KIND(ROLLBACK))
        stack_note_completed_steps(v,
                                   stack_manifest(v, stored, stored != NULL ? stored->target : 0),
                                   stack_manifest(v, stored, r->restores), s->attempt);
    if (r->kind == STACK_KIND(DEPLOY)) {
        stack_removed_resume(v, r->name, s, x);
        record_inputs(r, s);
    }
    stack_copy_commit(r, s, x);
    stack_project_commit(v, r->name, s);
    stack_replicate_commit(r, s, x);
    stack_drop_old_revisions(s);
    known_images_commit(r, s);
    s->pass++;
    s->first_new_key = txn_next_key(x);
    r->serial = ++s->serial;
    r->revision = s->target;
    resource_put(x, v, RESOURCE_STACK, r->name, s);
    return 0;
}
