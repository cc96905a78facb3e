/* SPDX-License-Identifier: Apache-2.0
 * problem_kinds.h - the table of everything that can be wrong in a cluster.
 *
 * manager/status/problems has the condition of each kind. The API, doctor, the alerts, the metrics, the
 * visualizer and the manual only present these rows. Names and codes never change. */
#ifndef SWARM_COMMON_RULES_PROBLEM_KINDS_H
#define SWARM_COMMON_RULES_PROBLEM_KINDS_H

#include <stdbool.h>

#include "common/base/buf.h"

enum sw_problem_severity {
    SW_PROBLEM_ERROR,   /* something does not work, or data is at risk */
    SW_PROBLEM_WARNING, /* it works, but not as asked or not for long */
};

enum sw_problem_object {
    SW_PROBLEM_OF_CLUSTER,
    SW_PROBLEM_OF_NODE,
    SW_PROBLEM_OF_SERVICE,
    SW_PROBLEM_OF_VOLUME,
    SW_PROBLEM_OF_ADDRESS,
    SW_PROBLEM_OF_HOST,
    SW_PROBLEM_OF_WEBHOOK,
    SW_PROBLEM_OF_STACK,
};

enum sw_problem_source {
    SW_PROBLEM_DERIVED,  /* from the cluster state */
    SW_PROBLEM_REPORTED, /* a NodeProblem whose kind is the name */
    SW_PROBLEM_LOCAL,    /* a manager knows it only of itself, and cannot store it */
};

struct sw_problem_kind {
    const char *name; /* for users and programs */
    /* What the stored alerts and the visualizer's history have instead of @name; NULL if they have
     * @name. A new kind needs none. */
    const char *code;
    enum sw_problem_severity severity;
    enum sw_problem_object object;
    enum sw_problem_source source;
    const char *check;     /* under which "swarm doctor" lists it */
    const char *subject;   /* "Service"; the object's name follows, unless that is the cluster */
    const char *predicate; /* "is in a crash loop" */
    const char *meaning;   /* whole sentences, like @remedy */
    const char *remedy;    /* NAME stands for that of the object */
    /* Shows more, and changes nothing. Its last word may be NAME or ID, for that of the object. */
    const char *command;
    const char *page; /* of the manual, relative to its folder "reference" */
};

/* The most urgent kinds come first. A row with the name NULL ends the table. */
extern const struct sw_problem_kind sw_problem_kinds[];

/** sw_problem_kind_by_name(), sw_problem_kind_by_code() - a row of the table. Return: NULL for a kind
 * that this build does not know, such as one from a later version. */
const struct sw_problem_kind *sw_problem_kind_by_name(const char *name);
const struct sw_problem_kind *sw_problem_kind_by_code(const char *code);
/** sw_problem_code() - @k->code, or else @k->name. */
const char *sw_problem_code(const struct sw_problem_kind *k);

/** sw_problem_severity_name(), sw_problem_object_name() - static, as in GET /problems. */
const char *sw_problem_severity_name(enum sw_problem_severity severity);
const char *sw_problem_object_name(enum sw_problem_object object);

/** sw_problem_command() - append @k->command for the object with @name and @id. A name or ID that has
 * a special meaning for a shell, a terminal or an option parser is not inserted. */
void sw_problem_command(const struct sw_problem_kind *k, const char *name, const char *id,
                        struct sw_buf *out);
/** sw_problem_remedy() - likewise append @k->remedy. */
void sw_problem_remedy(const struct sw_problem_kind *k, const char *name, struct sw_buf *out);

#endif
