/* SPDX-License-Identifier: Apache-2.0
 * draft.h - a revision in memory, before it is stored. Pure. */
#ifndef SWARM_MANAGER_STACK_DRAFT_H
#define SWARM_MANAGER_STACK_DRAFT_H

#include "common/crypto/secret.h"
#include "manager/stack/writes.h"
#include "manager/view/stack/stack.h"

struct stack_items { /* {0} is the empty list */
    size_t n;
    Swarm__V1__StackItem **v; /* owned */
};

struct stack_draft { /* {0} is empty; release it with stack_draft_fini() */
    struct stack_items networks, files, services, kept;
    struct stack_items
        contents; /* one for each of @files, with no member set if that has no content */
};

/** stack_draft_fini() - free all items, and leave @d empty. */
void stack_draft_fini(struct stack_draft *d);

/** stack_draft_add_network(), stack_draft_add_service() - append an item. @spec and @service are owned. */
void stack_draft_add_network(struct stack_draft *d, Swarm__V1__NetworkSpec *spec);
void stack_draft_add_service(struct stack_items *to, Swarm__V1__StackService *service);
/** stack_draft_add_file() - append a secret or config. @spec is owned, and has its data. */
void stack_draft_add_file(struct stack_draft *d, enum view_kind kind, void *spec);

/** stack_draft_load() - fill the empty @d with the stored manifest @m. Return: 0; SW_E_CORRUPT if an item is missing. */
[[nodiscard]] int stack_draft_load(struct stack_draft *d, const struct view *v,
                                   const Swarm__V1__StackManifest *m, struct sw_err *err);
/** stack_draft_service_at() - the number @i of the services of @d, followed by the kept ones. Borrowed. */
Swarm__V1__StackItem *stack_draft_service_at(const struct stack_draft *d, size_t i);
/** stack_draft_describe() - the item for the service @s as it is now, for pb_free(). */
Swarm__V1__StackService *stack_draft_describe(const struct view *v, const struct view_service *s);
/** stack_draft_keep_objects() - give @d the networks, secrets and configs that @s has from its stack, as they are now. */
void stack_draft_keep_objects(struct stack_draft *d, const struct view *v,
                              const struct view_service *s);
/** stack_draft_keep() - append the service @s to d->kept, as it is now. */
void stack_draft_keep(struct stack_draft *d, const struct view *v, const struct view_service *s);
/** stack_draft_hold() - replace @item of @d with its service as it is now, which must exist. @d also gets the objects that this uses, and as kept
 * ones the services that it depends on. @names: those of the services of @d; it is kept up to date. */
void stack_draft_hold(struct stack_draft *d, const struct view *v, Swarm__V1__StackItem *item,
                      struct sw_map *names);
/** stack_draft_find() - fill the empty @d with what the stack @name runs now, if its target revision does not describe
 * that. Return: false if it does, or if the stack has no service. */
bool stack_draft_find(struct stack_draft *d, const struct view *v, const char *name);

/** stack_draft_fingerprint() - the value of StackRevision.fingerprint. */
uint64_t stack_draft_fingerprint(const struct stack_draft *d);

/** stack_file_of() - the argument of stack_writes.file() for the item @file with its @content, which may be NULL. */
struct stack_file stack_file_of(const Swarm__V1__StackItem *file,
                                const Swarm__V1__StackItem *content);
/** stack_file_name() - borrowed from @f. */
const char *stack_file_name(const struct stack_file *f);

/* Stores items that the stack does not have yet. */
struct stack_writer {
    const struct view *view;
    const char *stack;
    struct txn *txn;
    bool is_cut; /* @txn has marks, so its items may be committed only in part */

    /* private; release with stack_writer_fini() */
    struct sw_map added;     /* digest -> key */
    size_t n_items, n_bytes; /* since the last mark */
};
/** stack_writer_fini() - free the index of @w. Its transaction stays with the caller. */
void stack_writer_fini(struct stack_writer *w);
/** stack_write_content() - store @data, and set @digest to its SHA-256 in hex. Return: the key of its item. */
uint64_t stack_write_content(struct stack_writer *w, ProtobufCBinaryData data,
                             char digest[2 * SW_SHA256_BYTES + 1]);
/** stack_write_draft() - store the items of @d. Return: the key of the manifest. */
uint64_t stack_write_draft(struct stack_writer *w, struct stack_draft *d);
/** stack_find_content() - the stored content with @digest, borrowed; or NULL. */
const Swarm__V1__StackContent *stack_find_content(const struct view *v, const char *stack,
                                                  const char *digest);

#endif
