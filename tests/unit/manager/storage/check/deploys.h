/* SPDX-License-Identifier: Apache-2.0
 * deploys.h - what the tests of this folder share: services of stacks, and the answers to their deploys. */
#ifndef SWARM_TESTS_UNIT_MANAGER_STORAGE_CHECK_DEPLOYS_H
#define SWARM_TESTS_UNIT_MANAGER_STORAGE_CHECK_DEPLOYS_H

#include <stdio.h>
#include <time.h>

#include "common/rules/label.h"
#include "common/rules/service/project_files.h"
#include "manager/storage/check/check.h"
#include "manager/storage/claims/alias.h"
#include "manager/storage/claims/decide.h"
#include "manager/view/stack/stack.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/rename.h"
#include "manager/volume/replicated/record.h"
#include "manager/volume/shared_mount.h"
#include "proto/label_list.h"
#include "tests/unit/manager/volume/defaults.h"
#include "tests/unit/manager/volume/fixture.h"

#define DATA MOUNT_CONTENT(HAS_DATA)

extern char answered[16384];
/* Return: the warnings, one on each line. */
const char *ask(struct data_change c);
/* @s is freed. It is an update if a service has its name. */
const char *ask_about(Swarm__V1__Service *s, const char *dropped);
/* Return: the refusals of the @count @services, which are freed. */
const char *refusals(struct data_deploy d, Swarm__V1__Service **services, size_t count);
const char *request(Swarm__V1__Service *s);
const char *deploy_both(Swarm__V1__Service *a, Swarm__V1__Service *b);
void expect(const char *text, const char *part);
Swarm__V1__Mount *last_mount(Swarm__V1__Service *s);
/* A service in the stack that its name begins with. A @source with a slash is a path of the host. */
Swarm__V1__Service *with(const char *name, const char *source);
Swarm__V1__Service *labelled(Swarm__V1__Service *s, const char *key, const char *value);
Swarm__V1__Service *imaged(Swarm__V1__Service *s, const char *image);
Swarm__V1__Service *volume_labelled(Swarm__V1__Service *s, const char *key, const char *value);
/* Its stack file declares the last volume, and not as external. */
Swarm__V1__Service *declaring(Swarm__V1__Service *s);
Swarm__V1__Service *also(Swarm__V1__Service *s, const char *source);
Swarm__V1__Service *reading(Swarm__V1__Service *s);
Swarm__V1__Service *on_n0(Swarm__V1__Service *s);
Swarm__V1__Service *replicas(Swarm__V1__Service *s, uint64_t count);
void set_content(uint64_t node, const char *name, Swarm__V1__MountContent content);
uint64_t deploy(Swarm__V1__Service *s, const char *dropped);
bool runs(uint64_t service);
/* Replaces the report of the node of the first task. */
void report_mount(uint64_t service, const char *host_path, Swarm__V1__NodeMount found);
void import(uint64_t node, const char *name);
Swarm__V1__Service *with_option(Swarm__V1__Service *s, const char *key, const char *value);
void update_claims(const char *stack);
/* Creates or updates @s as the API does, and then runs the leader's loop for claims. */
uint64_t apply(Swarm__V1__Service *s);
void remove_service(const char *stack, const char *name);
/* Runs the "swarm stack" command that follows in @line. */
void decide(const char *line);
/* Runs the command in the last refusal's line "To @remedy". */
void obey(const char *remedy);
/* Return: the source that @s, which is freed, would get at /data; "none" without a mount. */
const char *source_for(Swarm__V1__Service *s);
Swarm__V1__Service *without_mount(const char *name);
Swarm__V1__Service *at(Swarm__V1__Service *s, const char *target);

#endif
