/* SPDX-License-Identifier: Apache-2.0
 * loss_text.c - the refusals for losses. Those that one decision ends share a refusal: all services that have the same
 * renamed volume, and all volumes of a renamed stack. */
#include <assert.h>
#include <string.h>

#include "common/rules/service/project_files.h"
#include "manager/storage/check/losses.h"
#include "manager/storage/claims/alias.h"
#include "manager/view/predicates.h"
#include "manager/volume/folder.h"
#include "proto/data_mount.h"
#include "proto/pb.h"

static constexpr size_t LINES_MAX = 8; /* of further losses in one refusal */

static const char *service_of(const struct loss *l)
{
    return l->service->spec->annotations->name;
}

static bool is_own(const struct loss *l)
{
    return !l->has_no_place && l->stack == nullptr && strcmp(l->claim->service, service_of(l)) == 0;
}

/* ---- the cause ------------------------------------------------------------------------------- */

/* Appends the path in the project for which the relative mount @m stands. */
static void put_project_path(struct sw_buf *out, const Swarm__V1__Mount *m)
{
    const size_t len = strlen(SW_PROJECT_ROOT);

    sw_buf_printf(out, "%s%s", check_project_path(m),
                  strncmp(m->volume_subpath, SW_PROJECT_ROOT, len) == 0 ? m->volume_subpath + len
                                                                        : "");
}

static void put_other_subpath(struct sw_buf *out, const struct loss *l)
{
    sw_buf_printf(out, "service %s would get ", service_of(l));
    put_project_path(out, source_mount_at(l->service->spec, l->target));
    sw_buf_puts(out, " instead of ");
    put_project_path(out, l->claim->mount);
    sw_buf_printf(out, " at %s", l->target);
}

static void put_place(struct sw_buf *out, const struct loss *l)
{
    SW_CLEANUP(sw_free_ptr)
    char *name = source_in_slot(l->source != nullptr ? l->source : "",
                                SW_MAX(l->data.slot, check_first_slot(l->service->spec)));

    sw_buf_printf(out, "service %s ", service_of(l));
    if (l->kind == LOSS_NOTHING)
        sw_buf_printf(out, "would start without its data at %s", l->target);
    else if (l->kind == LOSS_POSSIBLE)
        sw_buf_printf(out, "would start empty if its image keeps data at %s", l->target);
    else if (l->kind == LOSS_COVERED)
        sw_buf_printf(out, "would start with a new, empty VOLUME of its image at %s, above %s",
                      l->target, l->claim->target);
    else if (l->kind == LOSS_HIDDEN)
        sw_buf_printf(out, "would get %s %s at %s, which hides what it may have written there",
                      folder_noun(name), name, l->target);
    else if (l->kind == LOSS_NESTED)
        sw_buf_printf(out, "would start with %s %s at %s, which has the files of another path",
                      folder_noun(name), name, l->target);
    else if (l->kind == LOSS_OTHER)
        sw_buf_printf(out, "would start with the other data in %s %s at %s", folder_noun(name),
                      name, l->target);
    else if (l->kind == LOSS_OLDER)
        sw_buf_printf(out, "would return to the older data in %s %s at %s", folder_noun(name), name,
                      l->target);
    else
        sw_buf_printf(out, "would start with the new, empty %s %s at %s", folder_noun(name), name,
                      l->target);
}

static void put_data(struct sw_buf *out, const struct view *v, const struct loss *l)
{
    SW_CLEANUP(sw_free_ptr) char *name = source_in_slot(l->claim->source, l->data.slot);

    if (is_own(l))
        sw_buf_puts(out, "its data");
    else if (*l->claim->service == '\0')
        sw_buf_puts(out, "imported data that no service uses");
    else if (l->stack != nullptr && *l->stack != '\0')
        sw_buf_printf(out, "the data of the removed stack %s", l->stack);
    else
        sw_buf_printf(out, "the data of %sservice %s",
                      view_by_name(v, VIEW_SERVICE, l->claim->service) == nullptr ? "the removed "
                                                                                  : "",
                      l->claim->service);
    sw_buf_printf(out, " is in %s %s on %s", folder_noun(name), name,
                  check_node_word(v, l->data.node));
}

static void put_cause(struct sw_buf *out, const struct view *v, const struct loss *l)
{
    (l->kind == LOSS_SUBPATH ? put_other_subpath : put_place)(out, l);
    sw_buf_puts(out, ", while ");
    put_data(out, v, l);
}

/* ---- the commands of a stack ----------------------------------------------------------------- */

/* True if the deploy has the place of @l for another service or path too. The older data may be meant there. */
static bool has_other_use(const struct losses *all, const struct loss *l)
{
    size_t n = 0;

    for (size_t i = 0; i < all->next->n_claims; i++)
        n += strcmp(all->next->claims[i]->source, l->source) == 0;
    return n > 1;
}

/* True if the place of @l is in another loss too, which has other data. */
static bool has_other_data(const struct losses *all, const struct loss *l)
{
    for (const struct loss *other = all->v; other < all->v + all->n; other++) {
        if (other->source != nullptr && strcmp(other->source, l->source) == 0 &&
            strcmp(other->claim->source, l->claim->source) != 0)
            return true;
    }
    return false;
}

/* The PLACE of "stack claim", for sw_free(). A bare name, such as shop_rows, applies to all services and paths, so it is
 * offered only for a place that has no other meaning. A rollback has names that may be the result of an alias.
 * Otherwise, and with @is_for_one, it is SERVICE:NAME:PATH. */
static char *place_word(const struct losses *all, const struct loss *l, bool is_for_one)
{
    SW_CLEANUP(sw_free_ptr) char *name = losses_declared_name(all, l->service, l->target);

    if (*name != '\0' && !is_for_one && !all->k->deploy->is_rollback &&
        (l->kind == LOSS_EMPTY ||
         (l->kind == LOSS_OLDER && l->stack == nullptr && !has_other_use(all, l))) &&
        !alias_has_source(all->now, name) && !has_other_data(all, l) &&
        alias_find(all->now, service_of(l), l->target, name) == nullptr &&
        !claims_have_source(all->now, l->source))
        return sw_steal(name);
    return sw_asprintf("%s:%s%s%s", service_of(l), name, *name != '\0' ? ":" : "", l->target);
}

/* What "stack release" names, for sw_free(). A service that has the data at several paths leaves it only at one. The path
 * also spares the aliases through which the data is to be mounted elsewhere. */
static char *release_word(const struct losses *all, const struct loss *l)
{
    size_t n_paths = 0;

    if (!l->has_no_place && claims_have_source(all->next, l->claim->source) &&
        alias_has_source(all->now, l->claim->source))
        return sw_asprintf("%s:%s:%s", l->claim->service, l->claim->source, l->target);
    if (!is_own(l) && !(l->is_of_successor && l->stack == nullptr))
        return sw_strdup(l->claim->source);
    for (size_t i = 0; i < all->now->n_claims; i++) {
        const Swarm__V1__StackClaim *c = all->now->claims[i];

        n_paths += c->state != CLAIM_STATE(LEFT) && strcmp(c->service, l->claim->service) == 0 &&
                   strcmp(c->source, l->claim->source) == 0;
    }
    return sw_asprintf("%s:%s%s%s", l->claim->service, l->claim->source, n_paths > 1 ? ":" : "",
                       n_paths > 1 ? l->target : "");
}

static bool can_pass(const struct losses *all, const struct loss *l)
{
    const Swarm__V1__ServiceSpec *declared = l->service->facts->declared;
    const Swarm__V1__Mount *m =
        source_mount_at(declared != nullptr ? declared : l->service->spec, l->target);

    if (l->kind == LOSS_SUBPATH) /* an alias replaces the volume, and not the path in it */
        return false;
    if (l->is_switched) /* the two paths would have different data */
        return false;
    /* An import is never replicated. */
    return all->stack != nullptr && l->kind != LOSS_HIDDEN && l->kind != LOSS_SECRET &&
           alias_can_replace(m, l->claim->mount) &&
           !(*l->claim->service == '\0' && m != nullptr && m->replicated);
}

/* Whether @b belongs into the refusal of @a. */
static bool is_with(const struct losses *all, const struct loss *a, const struct loss *b)
{
    if (b->has_no_place)
        return !is_own(a) && a->stack == b->stack;
    if (b->kind == LOSS_TAKEN || !can_pass(all, a) || !can_pass(all, b))
        return false;
    if (is_own(a) && is_own(b))
        return strcmp(a->claim->source, b->claim->source) == 0 && a->source != nullptr &&
               b->source != nullptr && strcmp(a->source, b->source) == 0;
    return a->is_certain && b->is_certain && a->stack == b->stack;
}

static void put_once(struct sw_buf *out, struct sw_strs *said, const char *first,
                     const char *second)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf words = SW_BUF_INIT;

    check_put_word(&words, first);
    if (second != nullptr)
        check_put_word(&words, second);
    if (sw_strs_has(said, sw_buf_str(&words)))
        return;
    sw_strs_add(said, sw_buf_str(&words));
    sw_buf_puts(out, sw_buf_str(&words));
}

/* ---- where no claim can be passed on --------------------------------------------------------- */

static bool is_plain_mount(const Swarm__V1__Mount *m)
{
    return check_is_plain(m->source) && check_is_plain(m->target) &&
           check_is_plain(m->volume_subpath);
}

/* Appends the update that gives the service of @l the mount @m. */
static void put_update(struct sw_buf *out, const struct loss *l, const Swarm__V1__Mount *m)
{
    sw_buf_printf(out, "swarm service update --detach --mount-add %ssource=%s,target=%s%s%s%s %s",
                  m->type == SWARM__V1__MOUNT__TYPE__BIND ? "type=bind," : "", m->source, m->target,
                  m->read_only ? ",readonly" : "",
                  *m->volume_subpath != '\0' ? ",volume-subpath=" : "", m->volume_subpath,
                  service_of(l));
}

/* An import creates only a local volume, and keeps the layout, unless its node converts that to a project's. */
static bool can_copy(const struct loss *l, const Swarm__V1__Mount *m)
{
    const char *subpath = l->claim->mount != nullptr ? l->claim->mount->volume_subpath : "";

    return l->kind == LOSS_EMPTY && !source_is_unnamed(m) && !m->replicated && is_plain_mount(m) &&
           !folder_is_name(l->source) && !folder_is_name(l->claim->source) &&
           (strcmp(subpath, m->volume_subpath) == 0 ||
            (*subpath == '\0' && check_project_path(m) != nullptr &&
             strcmp(m->volume_subpath, SW_PROJECT_ROOT) == 0));
}

/* Calls @put for each slot in which @l has data. */
static void put_each_slot(struct sw_buf *out, const struct losses *all, const struct loss *l,
                          void (*put)(struct sw_buf *, const struct loss *, const char *node,
                                      const char *from, const char *to))
{
    const bool has_several = strstr(l->source, SOURCE_SLOT) != nullptr;

    for (struct claim_data data = l->data; data.node != 0 && data.slot <= SOURCE_SLOTS_MAX;
         data = has_several ? claim_data(all->k->view, l->claim, data.slot + 1)
                            : (struct claim_data){}) {
        SW_CLEANUP(sw_free_ptr) char *from = source_in_slot(l->claim->source, data.slot);
        SW_CLEANUP(sw_free_ptr) char *to = source_in_slot(l->source, data.slot);

        if (data.slot > l->data.slot && data.slot > check_last_slot(l->service->spec))
            return;
        sw_buf_puts(out, data.slot > l->data.slot ? " && " : "");
        put(out, l, check_node_word(all->k->view, data.node), from, to);
    }
}

static void put_copy(struct sw_buf *out, const struct loss *, const char *node, const char *from,
                     const char *to)
{
    sw_buf_printf(out, "swarm volume export %s/%s | swarm volume import %s/%s", node, from, node,
                  to);
}

static void put_creation(struct sw_buf *out, const struct loss *l, const char *, const char *,
                         const char *to)
{
    const Swarm__V1__Mount *m = source_mount_at(l->service->spec, l->target);

    sw_buf_puts(out, "swarm volume create ");
    if (m != nullptr && m->replicated)
        sw_buf_puts(out, "--driver replicated ");
    if (m != nullptr && m->replicated && *data_mount_option(m, "size") != '\0')
        sw_buf_printf(out, "--opt size=%s ", data_mount_option(m, "size"));
    sw_buf_puts(out, to);
}

/* The writers are stopped first, so that no write is left behind. The next deploy starts a stack again. */
static void put_continuation_by_copy(struct sw_buf *out, const struct losses *all,
                                     const struct loss *l)
{
    const Swarm__V1__Mount *m = source_mount_at(l->service->spec, l->target);
    const struct view_service *writer = view_service_by_name(all->k->view, l->claim->service);

    sw_buf_puts(out,
                *l->claim->service == '\0' ? ", mount that volume" : ", keep the former mount");
    if (!can_copy(l, m) || (writer != nullptr && !mode_is_replicated(writer->s->spec)))
        return;
    sw_buf_puts(out, ", or run: ");
    if (writer != nullptr && all->stack != nullptr)
        sw_buf_printf(out, "swarm stack stop %s && ", all->stack);
    else if (writer != nullptr)
        sw_buf_printf(out, "swarm service stop %s && ", service_of(l));
    put_each_slot(out, all, l, put_copy);
    if (all->stack != nullptr)
        return;
    sw_buf_puts(out, " && ");
    put_update(out, l, m);
    if (writer != nullptr && writer->s->stopped_ns == 0)
        sw_buf_printf(out, " && swarm service start %s", service_of(l));
}

static void put_empty_start_without_stack(struct sw_buf *out, const struct losses *all,
                                          const struct loss *l)
{
    const Swarm__V1__Mount *m = source_mount_at(l->service->spec, l->target);

    if (!folder_is_name(l->source)) {
        sw_buf_puts(out, ", run: ");
        put_each_slot(out, all, l, put_creation);
        return;
    }
    sw_buf_printf(out, ", or with files that you have copied there, create %s on %s, and ",
                  l->source, check_node_word(all->k->view, l->data.node));
    sw_buf_puts(out,
                is_plain_mount(m) ? "run: " : "mount it with \"swarm service update --mount-add\"");
    if (is_plain_mount(m))
        put_update(out, l, m);
}

/* ---- the refusals ---------------------------------------------------------------------------- */

/* True if a service already has the place of @l under the name @declared, which must then keep its meaning. */
static bool is_name_in_use(const struct losses *all, const struct loss *l, const char *declared)
{
    for (size_t i = 0; i < all->now->n_claims; i++) {
        const Swarm__V1__StackClaim *c = all->now->claims[i];
        const struct check_service *s = sw_strmap_get(&all->services, c->service);

        if (s != nullptr && c->state != CLAIM_STATE(LEFT) && strcmp(c->source, l->source) == 0 &&
            losses_declares(all, s, declared))
            return true;
    }
    return false;
}

static void refuse_taken(const struct losses *all, const struct loss *l)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *name = source_in_slot(l->source, 1);
    SW_CLEANUP(sw_free_ptr) char *place = place_word(all, l, true);
    SW_CLEANUP(sw_free_ptr) char *declared = losses_declared_name(all, l->service, l->target);
    SW_CLEANUP(sw_free_ptr) char *own = sw_strdup(*declared != '\0' ? declared : l->source);

    for (unsigned n = 2; source_is_known(all->k->view, own) || strcmp(own, l->source) == 0; n++) {
        sw_free(own);
        own = sw_asprintf("%s-%u", l->source, n);
    }
    sw_buf_printf(&text, "service %s would write to %s %s at %s, which ", service_of(l),
                  folder_noun(name), name, l->target);
    if (l->stack != nullptr)
        sw_buf_printf(&text, "has earlier data of stack %s\n  To continue with the data", l->stack);
    else
        sw_buf_printf(&text,
                      "service %s has taken over under another name\n"
                      "  To continue with the data in both services, if their programs expect that",
                      l->claim->service);
    sw_buf_printf(&text, ", run: swarm stack claim %s", all->stack);
    check_put_word(&text, l->source);
    check_put_word(&text, place);
    sw_buf_printf(&text, "\n  To start empty, run: swarm stack claim %s", all->stack);
    check_put_word(&text, own);
    check_put_word(&text, *declared != '\0' && !all->k->deploy->is_rollback &&
                                  !is_name_in_use(all, l, declared)
                              ? declared
                              : place);
    check_refuse(l->service, sw_strdup(sw_buf_str(&text)));
}

/* Appends what "start empty" means, where that is not all. */
static void put_release_condition(struct sw_buf *out, const struct losses *all,
                                  const struct loss *l)
{
    const Swarm__V1__StackClaim *moved =
        claims_find(all->next, service_of(l), l->claim->source, CLAIM_STATE(MOUNTED));

    if (l->kind == LOSS_OLDER)
        sw_buf_puts(out, " except for that older data");
    else if (l->kind == LOSS_OTHER)
        sw_buf_puts(out, " except for that other data");
    else if (l->kind == LOSS_NESTED)
        sw_buf_puts(out, " except for those files");
    else if (l->kind == LOSS_HIDDEN)
        sw_buf_printf(out, " at %s, and keep the rest", l->target);
    else if (moved != nullptr && l->kind != LOSS_SUBPATH)
        sw_buf_printf(out, " at %s, and have the data only at %s", l->target, moved->target);
}

static void refuse_secret(const struct losses *all, const struct loss *l)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    sw_buf_printf(&text, "service %s would start with the new secret %s, while ", service_of(l),
                  l->secret);
    put_data(&text, all->k->view, l);
    sw_buf_printf(&text,
                  ", and may need the former one\n"
                  "  To continue with the data and its secrets, run: swarm stack claim %s",
                  all->stack);
    check_put_word(&text, l->source);
    check_put_word(&text, l->source);
    sw_buf_printf(&text, "\n  To use the data with new secrets, run: swarm stack release %s",
                  all->stack);
    check_put_word(&text, l->source);
    check_refuse(l->service, sw_strdup(sw_buf_str(&text)));
}

/* Words the loss number @first, with the later ones that belong to it. These are marked in @is_said. */
static void refuse(const struct losses *all, size_t first, bool *is_said)
{
    const struct loss *l = &all->v[first];
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf claim = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf release = SW_BUF_INIT;
    SW_CLEANUP(sw_strs_fini) struct sw_strs said = {};
    size_t n = 0;

    for (size_t i = first; i < all->n; i++) {
        const struct loss *each = &all->v[i];
        SW_CLEANUP(sw_free_ptr) char *place = nullptr;
        SW_CLEANUP(sw_free_ptr) char *left = nullptr;

        if (i > first && (is_said[i] || !is_with(all, l, each)))
            continue;
        is_said[i] = true;
        if (n++ <= LINES_MAX) {
            sw_buf_puts(&text, i > first ? "\n  Also, " : "");
            (each->has_no_place ? put_data : put_cause)(&text, all->k->view, each);
        }
        left = release_word(all, each);
        put_once(&release, &said, left, nullptr);
        if (each->has_no_place)
            continue;
        place = place_word(all, each, false);
        put_once(&claim, &said, each->claim->source, place);
    }
    if (n > LINES_MAX + 1)
        sw_buf_printf(&text, "\n  The commands name %zu more.", n - LINES_MAX - 1);
    sw_buf_puts(&text, "\n  To continue with the data");
    if (l->kind == LOSS_HIDDEN)
        sw_buf_puts(&text, ", leave out that mount, or use an image without that VOLUME");
    else if (!can_pass(all, l))
        put_continuation_by_copy(&text, all, l);
    else
        sw_buf_printf(&text, "%s, run: swarm stack claim %s%s",
                      l->kind == LOSS_COVERED ? " at both paths" : "", all->stack,
                      sw_buf_str(&claim));
    sw_buf_puts(&text, "\n  To start empty");
    if (all->stack == nullptr) {
        put_empty_start_without_stack(&text, all, l);
    } else {
        put_release_condition(&text, all, l);
        sw_buf_printf(&text, ", run: swarm stack release %s%s", all->stack, sw_buf_str(&release));
    }
    check_refuse(l->service, sw_strdup(sw_buf_str(&text)));
}

void losses_refuse(const struct losses *all)
{
    SW_CLEANUP(sw_free_ptr) bool *is_said = sw_calloc(all->n + 1, sizeof(*is_said));

    for (size_t i = 0; i < all->n; i++) {
        if (is_said[i] || all->v[i].has_no_place)
            continue;
        assert(all->stack != nullptr || all->v[i].kind == LOSS_EMPTY);
        if (all->v[i].kind == LOSS_TAKEN)
            refuse_taken(all, &all->v[i]);
        else if (all->v[i].kind == LOSS_SECRET)
            refuse_secret(all, &all->v[i]);
        else
            refuse(all, i, is_said);
    }
}
