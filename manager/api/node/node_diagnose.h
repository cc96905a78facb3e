/* SPDX-License-Identifier: Apache-2.0
 * node_diagnose.h - POST /nodes/diagnose: collects the facts of several nodes for "swarm doctor".
 *
 * The request is {"Nodes": [{"ID", "Peers": [ID...]}]}. The leader asks all these nodes at once, over
 * their sessions, and tells each to connect to the managers and to its peers. It takes their
 * addresses from the store, so a client cannot make a node connect to anything else.
 *
 * With ?details=1, at most 16 nodes can be named, and they also send their logs.
 *
 * In the response (node_batch.h), a node's reply is "Facts" and "Clock". */
#ifndef SWARM_MANAGER_API_NODE_NODE_DIAGNOSE_H
#define SWARM_MANAGER_API_NODE_NODE_DIAGNOSE_H

#include "common/http/http.h"

http_handler api_on_node_diagnose; /* its arg is the struct api */

#endif
