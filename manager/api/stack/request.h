/* SPDX-License-Identifier: Apache-2.0
 * request.h - a deploy, rollback or removal of a stack, from its JSON to its commit. Private to this folder.
 *
 * request.c or rollback.c decodes it, check.c makes its plan, and commit.c stores it. routes.c calls them in steps, between
 * which the view may change. Functions with @err return 0 or an error that ends the request. What a user can
 * correct in the files is no error, but a refusal in the plan. */
#ifndef SWARM_MANAGER_API_STACK_REQUEST_H
#define SWARM_MANAGER_API_STACK_REQUEST_H

#include "manager/api/api_priv.h"
#include "manager/api/control/put.h"
#include "manager/stack/draft.h"
#include "manager/storage/check/check.h"

#define STACK_OBJECTS_MAX 2000 /* of each kind in a request */
#define STACK_IMPORTS_MAX 32   /* each reads all services, nodes and tasks */

struct stack_request {
    struct api *a;
    const char *name, *author; /* borrowed */
    Swarm__V1__StackAttempt__Kind kind;
    bool is_dry_run;
    json_t *body; /* NULL for a removal */

    struct stack_draft draft;
    uint64_t restores; /* for a rollback */
    json_t *held; /* likewise: service -> the newer image for which it keeps its specification */
    /* The names of the stack's other services, with commas: those that it removes, or else those that it keeps. */
    struct sw_buf dropped;
    bool prunes;
    struct keys removed;
    bool secrets_change;
    struct sw_map
        renewed; /* the keys of the secrets and configs to which a rollback gives other content */
    struct sw_map names[VIEW_KINDS]; /* of the objects in @draft, and of "Files" */
    struct stack_file *files; /* one for each file of @draft; from stack_check_objects() on */
    struct sw_map files_by_name[VIEW_KINDS];
    struct data_copy copy;    /* of a deploy; from stack_check_together() on */
    struct sw_map facts;      /* the name of a service in @draft -> its struct data_facts, owned */
    struct sw_strs generated; /* the secrets that @copy borrows */

    json_t *refusals, *missing, *objects, *subpaths; /* the members of the plan */
    uint64_t serial, revision;                       /* set by stack_commit() */
    size_t room_bytes;                               /* set by stack_upload_indexes(); 0: enough */
};

/** stack_request_init() - set up the members from @draft on, once those before it are set. */
void stack_request_init(struct stack_request *r);
void stack_request_fini(struct stack_request *r);

/** stack_refuse() - add a refusal for the object @name of @kind to the plan. */
void stack_refuse(struct stack_request *r, enum view_kind kind, const char *name, const char *text);
/** stack_check_base() - Return: 0; SW_E_CONFLICT if another request has been accepted since the client read the stack.
 * If @may_repeat, the last request may have the same base. */
[[nodiscard]] int stack_check_base(const struct stack_request *r, bool may_repeat,
                                   struct sw_err *err);

/** stack_read() - decode all but the services of a deploy, or load the revision of a rollback. */
[[nodiscard]] int stack_read(struct stack_request *r, struct sw_err *err);
/** stack_read_service() - decode the service number @i of a deploy.
 * @out: returned, pb_free(); NULL after a refusal. @warnings gets what is ignored. */
void stack_read_service(struct stack_request *r, size_t i, Swarm__V1__StackService **out,
                        struct sw_strs *warnings);

/** stack_check_objects() - add the networks, secrets and configs to the plan. */
void stack_check_objects(struct stack_request *r);
/** stack_check_service() - add @item to the plan. In a deploy, it also gets its defaults, and the form in which it is
 * stored. @warnings: of stack_read_service(); may be NULL in a rollback. */
void stack_check_service(struct stack_request *r, Swarm__V1__StackService *item,
                         struct sw_strs *warnings);
/** stack_check_together() - after all services: check their ports and volumes, and add the removals to the plan. */
void stack_check_together(struct stack_request *r);

enum { STACK_COMMIT_ITEMS = 1 };
/** stack_commit() - add the request to @x. That stays empty if the request is stored already.
 * Return: 0; STACK_COMMIT_ITEMS if @x has only items, and the call must be repeated after their commit; SW_E_CONFLICT. */
[[nodiscard]] int stack_commit(struct stack_request *r, struct txn *x, struct sw_err *err);

/* ---- migration.c ----------------------------------------------------------------------------- */

/** stack_check_migrations() - unless the checked deploy or rollback @r has other refusals, add one with "IsRunning" for each migration that it must wait for. */
void stack_check_migrations(struct stack_request *r);

/* ---- rollback.c ------------------------------------------------------------------------------ */

/** stack_rollback_read() - load the revision of a rollback into r->draft. The services of r->held stay as they are.
 * Return: 0; SW_E_NOT_FOUND or SW_E_PRECONDITION without such a revision; SW_E_INVALID; SW_E_CORRUPT. */
[[nodiscard]] int stack_rollback_read(struct stack_request *r, struct sw_err *err);
/** stack_rollback_check_image() - refuse @item if its image cannot be had. @s is the existing service, or NULL. */
void stack_rollback_check_image(struct stack_request *r, const struct view_service *s,
                                const Swarm__V1__StackService *item);
/** stack_rollback_describe() - add to @entry of the plan what the client needs to print the differences.
 * @next: the specification that @s gets; NULL if nothing differs */
void stack_rollback_describe(const struct stack_request *r, const struct view_service *s,
                             const Swarm__V1__StackService *item,
                             const Swarm__V1__ServiceSpec *next, json_t *entry);

/* ---- claims.c -------------------------------------------------------------------------------- */

/** stack_claims_add_service() - stack_claims_resolve() for @spec, which r->draft has, into r->facts. */
void stack_claims_add_service(struct stack_request *r, Swarm__V1__ServiceSpec *spec,
                              const char *volumes);
/** stack_claims_facts() - those of each service of r->draft, for data_refuse().
 * Return: for sw_free(); the members are borrowed from @r. */
struct data_facts *stack_claims_facts(const struct stack_request *r);
/** stack_claims_describe() - add "Mounts" to the plan's @entry for @spec, if an alias has changed them. */
void stack_claims_describe(const struct stack_request *r, const Swarm__V1__ServiceSpec *spec,
                           json_t *entry);
/** stack_claims_project_of() - data_deploy.project_of(), for a struct stack_request. */
enum data_project stack_claims_project_of(const void *request, const char *stack);
/** stack_claims_fini() - free r->facts. */
void stack_claims_fini(struct stack_request *r);

/* ---- copy.c ---------------------------------------------------------------------------------- */

/** stack_copy_begin() - set up r->copy. Return: that, for data_refuse(); NULL without "DataFrom". */
struct data_copy *stack_copy_begin(struct stack_request *r);
/** stack_copy_plan() - after data_refuse(), add r->copy to the plan. */
void stack_copy_plan(struct stack_request *r);
/** stack_copy_commit() - note in the record @s whether the stack is a copy. Other records go to @x. */
void stack_copy_commit(const struct stack_request *r, Swarm__V1__Stack *s, struct txn *x);
/** stack_copy_start() - copy what the dry run @r has planned. On success it answers @req, and no longer needs @r.
 * Return: 0; SW_E_CONFLICT for a refusal; SW_E_INVALID; the errors of backup_job_start(). */
[[nodiscard]] int stack_copy_start(struct stack_request *r, struct http_request *req,
                                   struct sw_err *err);

/* ---- upload.c -------------------------------------------------------------------------------- */

/** stack_upload_indexes() - add those "Secrets" of r->body to @x that are not stored yet. If there are none, r->missing
 * has the chunks that they lack, and r->room_bytes how large these may be together.
 * Return: 0; SW_E_INVALID; SW_E_CONFLICT if a name is taken. */
[[nodiscard]] int stack_upload_indexes(struct stack_request *r, struct txn *x, struct sw_err *err);
/** stack_upload_chunks() - read a few streams at *@at, advance it towards @end, and add the new chunks to @x.
 * Return: 0; as sw_chunk_expand(). */
[[nodiscard]] int stack_upload_chunks(const struct view *v, const uint8_t **at, const uint8_t *end,
                                      struct txn *x, struct sw_err *err);

#endif
