// SPDX-License-Identifier: Apache-2.0
// A typical Testcontainers suite, for test_testcontainers.py. It leaves the cleanup to the reaper.
"use strict";
const assert = require("assert/strict");
const { once } = require("events");
const fs = require("fs");
const net = require("net");
const { GenericContainer, Network, Wait } = require("testcontainers");

async function main() {
    const network = await new Network().start();
    const redis = await new GenericContainer("redis:7").withNetwork(network).withNetworkAliases("store")
        .withExposedPorts(6379).start();
    assert.notEqual(redis.getHost(), "localhost"); // the library detects that it runs in a container
    const socket = net.connect(redis.getMappedPort(6379), redis.getHost());
    socket.write("SET word kept\r\n");
    assert.equal(String(await once(socket, "data")), "+OK\r\n");

    fs.mkdirSync("/tmp/web");
    fs.writeFileSync("/tmp/web/Dockerfile", "FROM busybox:1\nCMD echo serving; exec httpd -f -h /www\n");
    const web = await (await GenericContainer.fromDockerfile("/tmp/web").build()).withNetwork(network)
        .withExposedPorts(80).withCopyContentToContainer([{ content: "a page", target: "/www/index.html" }])
        .withHealthCheck({ test: ["CMD-SHELL", "test -e /www/index.html"], interval: 200, retries: 100 })
        .withWaitStrategy(Wait.forAll([Wait.forLogMessage("serving"), Wait.forHealthCheck(), Wait.forHttp("/", 80)]))
        .start();
    const asked = await web.exec(["sh", "-c", "printf 'GET word\\nQUIT\\n' | nc store 6379; exit 3"]);
    assert.deepEqual([asked.stdout, asked.exitCode], ["$4\r\nkept\r\n+OK\r\n", 3]);
    await web.restart();
    assert.equal(await (await fetch(`http://${web.getHost()}:${web.getMappedPort(80)}/`)).text(), "a page");
    await web.stop();
}

main().then(() => process.stdout.write("done\n", () => process.exit(0)));
