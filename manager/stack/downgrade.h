/* SPDX-License-Identifier: Apache-2.0
 * downgrade.h - whether a return to an earlier revision would put an older image on data that a newer one may have
 * converted. Pure.
 *
 * Only an image from outside the project counts. The *base* of an image that a deploy has built is the image that
 * its last stage begins with, and any other image is its own base. So "postgres:17" is newer than "postgres:16",
 * and so is a build from it, but two builds from "python:3.13" are the same. Which image is newer follows from the
 * order of the deploys, and never from its name. */
#ifndef SWARM_MANAGER_STACK_DOWNGRADE_H
#define SWARM_MANAGER_STACK_DOWNGRADE_H

#include "manager/view/stack/stack.h"

struct stack_return { /* all borrowed */
    const struct view *view;
    const Swarm__V1__Stack *stack;
    uint64_t revision; /* the number of the one that it returns to */
    /* The service for whose failure it returns, or NULL. Its task has had its time, so it counts as it is even if it is still starting. */
    const char *failed;
};

/** stack_find_newer_writer() - the newer image under which the service @name has written data, if @old, a
 * specification of the restored revision, took its place. That service need not exist any more. It reads the
 * manifests of all revisions, unless there is no data or the base is the same.
 * Return: the reference of that image, borrowed from the view; or NULL. */
const char *stack_find_newer_writer(const struct stack_return *to, const char *name,
                                    const Swarm__V1__ServiceSpec *old);

/** stack_find_newer_successor() - likewise for @old, whose service does not exist. It may have been removed, or another one may
 * have its data since a rename.
 * @restored: has the names of the services of the restored revision
 * @writer:   set to the name of the service that has had the image, borrowed */
const char *stack_find_newer_successor(const struct stack_return *to,
                                       const Swarm__V1__ServiceSpec *old,
                                       const struct sw_map *restored, const char **writer);

/** stack_writes_are_stale() - true if @t may have written since its last report, because its node went down before it ended. */
bool stack_writes_are_stale(const struct view_task *t);

/** stack_image_digest() - of the image of @c, borrowed; "" if its tag was not resolved. */
const char *stack_image_digest(const Swarm__V1__ContainerSpec *c);

#endif
