/* SPDX-License-Identifier: Apache-2.0
 * stack_writes.c - the functions of put.h, for the loops of manager/stack. */
#include "manager/api/control/put.h"
#include "manager/api/control/replicated/volume.h"

static int put_network(void *c, struct txn *x, const Swarm__V1__NetworkSpec *spec,
                       struct sw_err *err)
{
    return control_network_put(c, x, spec, err) < 0 ? err->code : 0;
}

static int put_file(void *c, struct txn *x, const struct stack_file *file, struct sw_err *err)
{
    const int outcome = control_data_put(c, x, file, err);

    return outcome < 0 ? outcome : outcome == CONTROL_NEW_CONTENT;
}

static int put_service(void *c, struct txn *x, const Swarm__V1__ServiceSpec *spec,
                       struct stack_put *p, struct sw_err *err)
{
    return control_service_put(c, x, spec, p, err);
}

struct stack_writes control_stack_writes(struct control *c)
{
    return (struct stack_writes){ .arg = c,
                                  .network = put_network,
                                  .file = put_file,
                                  .service = put_service,
                                  .convert = control_convert_services,
                                  .convert_together = control_convert_together };
}
