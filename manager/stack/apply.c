/* SPDX-License-Identifier: Apache-2.0
 * apply.c - write the objects of a revision. */
#include <assert.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/project/mount.h"
#include "common/rules/service/depends_on.h"
#include "common/rules/service/placement.h"
#include "manager/stack/draft.h"
#include "manager/stack/steps.h"
#include "manager/view/predicates.h"
#include "manager/view/rollout.h"
#include "proto/pb.h"

#define BATCH_BYTES (TXN_MAX_BYTES / 2) /* a larger object has a transaction of its own */

struct batch {
    struct stack_step *x;
    size_t n_bytes;
    bool is_full;           /* the next object must see this one in the view */
    struct sw_buf kept;     /* the names of StackManifest.kept, with commas */
    struct sw_map replaced; /* the names of the services in it whose tasks are replaced */
};

static void batch_fini(struct batch *b)
{
    sw_buf_fini(&b->kept);
    sw_map_fini(&b->replaced);
}

static bool differs(const Swarm__V1__ServiceSpec *a, const Swarm__V1__ServiceSpec *b,
                    const char *label)
{
    const char *x = view_label(a->annotations, label), *y = view_label(b->annotations, label);

    return strcmp(x != NULL ? x : "", y != NULL ? y : "") != 0;
}

bool stack_changes_relations(const struct view *v, const Swarm__V1__ServiceSpec *spec)
{
    const struct view_service *s = view_service_by_name(v, spec->annotations->name);

    return s != NULL && (differs(s->s->spec, spec, SW_LABEL_DEPENDS_ON) ||
                         differs(s->s->spec, spec, SW_LABEL_AFFINITY));
}

static const Swarm__V1__StackMember *member_named(const struct view *v, const char *name)
{
    return resource_get(v, RESOURCE_STACK_MEMBER, name, &swarm__v1__stack_member__descriptor);
}

/* Earlier passes count too, because a request may have replaced one before it reached this service. */
static bool restarts(const struct batch *b, const Swarm__V1__StackService *item,
                     const Swarm__V1__StackMember *own)
{
    const uint64_t since = SW_MAX(b->x->stack->good_pass, own != NULL ? own->replaced_pass : 0);

    for (size_t i = 0; i < item->n_restarts_with; i++) {
        const Swarm__V1__StackMember *m = member_named(b->x->view, item->restarts_with[i]);

        if (sw_strmap_get(&b->replaced, item->restarts_with[i]) != NULL ||
            (m != NULL && m->replaced_pass > since))
            return true;
    }
    return false;
}

static void write_member(const struct batch *b, uint64_t key, const Swarm__V1__StackService *item,
                         const struct stack_put *p)
{
    const struct stack_step *x = b->x;
    const char *name = item->spec->annotations->name;
    const Swarm__V1__StackMember *stored = member_named(x->view, name);
    const struct view_service *was = view_service(x->view, p->service->meta->key);
    static const Swarm__V1__ContainerSpec none = SWARM__V1__CONTAINER_SPEC__INIT;
    Swarm__V1__StackMember m = SWARM__V1__STACK_MEMBER__INIT;

    if (stored != NULL && stored->service == p->service->meta->key)
        m = *stored;
    m.stack = (char *)(uintptr_t)x->name;
    m.service = p->service->meta->key;
    m.item = key;
    m.spec_version = p->service->spec_version;
    m.fingerprint = stack_fingerprint(p->service->spec, item->keeps_replicas);
    if (p->is_changed) {
        if (p->only_restarts && !stack_has_changed(x->stack, &m))
            m.restarted_pass = x->stack->pass;
        m.pass = x->stack->pass;
        m.changed_ns = (uint64_t)x->now_ns;
    }
    if (p->replaces_tasks)
        m.replaced_pass = x->stack->pass;
    if (!sw_project_has_all_files(was != NULL ? was->s->spec->task->container : &none,
                                  p->service->spec->task->container))
        m.files_pass = x->stack->pass;
    if (!pb_equal(stored, &m))
        resource_put(x->txn, x->view, RESOURCE_STACK_MEMBER, name, &m);
}

static int write_service(struct batch *b, uint64_t key, bool is_kept, struct sw_err *err)
{
    const struct stack_step *x = b->x;
    const Swarm__V1__StackAttempt *a = x->stack->attempt;
    const Swarm__V1__StackService *item = stack_service(x->view, key);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *spec = pb_clone(item->spec);
    const char *name = item->spec->annotations->name;
    const Swarm__V1__StackMember *member = member_named(x->view, name);
    const struct view_service *s = view_service_by_name(x->view, name);
    const bool restores = a->is_withdrawn || a->kind == STACK_KIND(ROLLBACK);
    const bool runs_once =
        stack_runs_once(item, restores ? stack_revision(x->stack, x->stack->target) : nullptr);
    struct stack_put p = { .author = a->author,
                           .dropped = sw_buf_str(&b->kept),
                           .mode = restores  ? STACK_PUT_RESTORE
                                   : is_kept ? STACK_PUT_KEEP
                                             : STACK_PUT_DEPLOY,
                           .keeps_replicas = item->keeps_replicas,
                           .is_step = item->is_step,
                           .restarts = !is_kept && restarts(b, item, member),
                           .runs = item->is_step && a->is_project && !restores && !is_kept,
                           .skips = runs_once && restores };

    /* The failed revision had not changed it, and a user has since. */
    if (a->is_withdrawn && s != NULL && member != NULL && member->item == key &&
        !stack_has_changed(x->stack, member) && member->service == s->o->key &&
        stack_service_is_modified(x->view, s->s))
        return 0;
    /* A deploy gives a kept service only the new content of its secrets, and that must not run a job. */
    if (p.mode == STACK_PUT_KEEP && (s == NULL || runs_once)) {
        p.service = s != NULL ? s->s : NULL;
        if (s != NULL && stack_member(x->view, s->s) == NULL)
            write_member(b, key, item, &p);
        return 0;
    }
    if (s == NULL && restores && item->keeps_replicas && mode_is_replicated(spec) &&
        member != NULL && member->replicas != NULL)
        spec->replicated->replicas = (uint64_t)member->replicas->value;
    b->is_full = stack_changes_relations(x->view, spec);
    if (x->writes->service(x->writes->arg, x->txn, spec, &p, err) < 0)
        return err->code;
    if (s != NULL && s->s->stopped_with_stack)
        rollout_start(txn_edit_service(x->txn, s));
    if (p.replaces_tasks)
        sw_strmap_set(&b->replaced, name, b);
    write_member(b, key, item, &p);
    return 0;
}

static int write_file(struct batch *b, const Swarm__V1__StackItem *item, struct sw_err *err)
{
    const struct stack_step *x = b->x;
    struct stack_file f = stack_file_of(item, stack_item(x->view, item->file->content));
    int outcome;

    f.author = x->stack->attempt->author;
    outcome = x->writes->file(x->writes->arg, x->txn, &f, err);
    if (outcome < 0)
        return sw_err_wrap(err, "%s %s", view_kind_name(f.kind), stack_file_name(&f));
    b->is_full = outcome > 0; /* it may have updated services of other stacks */
    return 0;
}

static size_t size_of(const void *msg)
{
    return msg != NULL ? protobuf_c_message_get_packed_size(msg) : 0;
}

/* About what the item adds to a transaction. */
static size_t cost_of(const struct view *v, const Swarm__V1__StackItem *item)
{
    const struct view_object *o;

    if (item->item_case == SWARM__V1__STACK_ITEM__ITEM_FILE)
        return size_of(item) + size_of(stack_item(v, item->file->content));
    if (item->item_case != SWARM__V1__STACK_ITEM__ITEM_SERVICE)
        return size_of(item);
    o = view_by_name(v, VIEW_SERVICE, item->service->spec->annotations->name);
    return 3 * size_of(item) + size_of(o != NULL ? o->msg : NULL);
}

static int write_items(struct batch *b, const uint64_t *keys, size_t n, bool is_kept,
                       const char **service, struct sw_err *err)
{
    struct stack_step *x = b->x;

    for (size_t i = 0; i < n && i < x->batch && !b->is_full; i++) {
        const Swarm__V1__StackItem *item = stack_item(x->view, keys[i]);
        int r;

        if (item == NULL)
            return sw_err_set(err, SW_E_CORRUPT, "a part of the revision is not stored");
        b->n_bytes += cost_of(x->view, item);
        if (i > 0 && b->n_bytes > BATCH_BYTES)
            break;
        if (item->item_case == SWARM__V1__STACK_ITEM__ITEM_SERVICE) {
            *service = item->service->spec->annotations->name;
            r = write_service(b, keys[i], is_kept, err);
        } else if (item->item_case == SWARM__V1__STACK_ITEM__ITEM_FILE) {
            r = write_file(b, item, err);
        } else if ((r = x->writes->network(x->writes->arg, x->txn, item->network, err)) < 0) {
            (void)sw_err_wrap(err, "network %s", item->network->annotations->name);
        }
        if (r < 0)
            return r;
        x->stack->attempt->n_written++;
    }
    return 0;
}

int stack_apply(struct stack_step *x, const char **service, struct sw_err *err)
{
    const Swarm__V1__StackManifest *m = stack_manifest(x->view, x->stack, x->stack->target);
    const struct {
        const uint64_t *keys;
        size_t n;
    } lists[] = { { m->networks, m->n_networks },
                  { m->files, m->n_files },
                  { m->services, m->n_services },
                  { m->kept, m->n_kept } };
    enum { SERVICES = 2, KEPT };
    SW_CLEANUP(batch_fini) struct batch b = { .x = x };
    Swarm__V1__StackAttempt *a = x->stack->attempt;
    size_t first = 0;

    assert(a->phase == STACK_PHASE(APPLYING) && x->batch > 0);
    *service = "";
    if (a->n_written ==
        0) /* the request may have added a good revision, whose items are in the view only now */
        stack_pin_images(x->view, x->stack);
    for (size_t i = 0; i < m->n_kept; i++) {
        if (stack_service(x->view, m->kept[i]) != NULL)
            sw_buf_printf(&b.kept, "%s%s", i > 0 ? "," : "",
                          stack_service(x->view, m->kept[i])->spec->annotations->name);
    }
    for (size_t k = 0; k < SW_ARRAY_LEN(lists); first += lists[k++].n) {
        const size_t done = a->n_written - first;

        if (done > lists[k].n || (done == lists[k].n && done > 0))
            continue;
        /* Services refer to the objects before them, which must be in the view. */
        if (k == SERVICES && done == 0 && (txn_len(x->txn) > 0 || stack_make_room(x)))
            return 0;
        if (lists[k].n > 0 &&
            write_items(&b, lists[k].keys + done, lists[k].n - done, k == KEPT, service, err) < 0)
            return err->code;
        if (a->n_written < first + lists[k].n ||
            (txn_len(x->txn) > 0 && k + 1 < SW_ARRAY_LEN(lists) && lists[k + 1].n > 0))
            return 0;
    }
    a->phase = STACK_PHASE(VERIFYING);
    return 0;
}
