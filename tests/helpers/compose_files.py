# SPDX-License-Identifier: Apache-2.0
"""Compose files that both clients run."""

FILES = {"compose.yaml": """
services:
  db:
    image: busybox:1
    init: true
    command: sh -c 'sleep 0.3; echo kept > /data/ready; exec sleep 100000'
    healthcheck: {test: test -s /data/ready, interval: 200ms, retries: 50}
    volumes: ["data:/data"]
    networks: {inner: {aliases: [store]}}
  setup:
    image: busybox:1
    command: sh -c 'cat /data/ready && echo done > /data/setup'
    volumes: ["data:/data"]
    networks: [inner]
    depends_on: {db: {condition: service_healthy}}
  web:
    build: {context: ., args: {WORD: "${WORD}"}}
    init: true
    env_file: web.env
    ports: ["8100-8104:80"]
    volumes: ["data:/data:ro"]
    networks: [inner, outer]
    depends_on: {setup: {condition: service_completed_successfully}}
  tool:
    image: busybox:1
    command: echo a tool
    profiles: [tools]
    networks: [inner]
networks:
  inner: {}
  outer: {driver: bridge}
volumes:
  data: {}
""", "Dockerfile": """
FROM busybox:1
ARG WORD=none
RUN mkdir -p /www; echo "$WORD" > /www/index.html
CMD ["sh", "-c", "cat /data/setup; echo serving; exec httpd -f -p 80 -h /www"]
""", ".env": "WORD=of .env\n", "web.env": "FROM_FILE=of the file\n"}
MANY = """
services:
  main:
    image: busybox:1
    init: true
    command: sleep 100000
    hostname: ha
    mac_address: 02:42:ac:11:00:99
    networks:
      one: {ipv4_address: 10.78.0.9, aliases: [also], priority: 10}
      two: {}
      six: {ipv6_address: "fd00:78::9"}
    extra_hosts: ["host.docker.internal:host-gateway", "z=1.2.3.4"]
    secrets: [key]
    configs: [{source: inline, target: /etc/inline}]
    ulimits: {nofile: {soft: 1000, hard: 2000}}
    sysctls: {net.core.somaxconn: 1024}
    mem_limit: 64m
    volumes:
      - {type: bind, source: ./made, target: /made, bind: {create_host_path: true}}
      - {type: tmpfs, target: /t, tmpfs: {size: 1000000}}
    ports: [{target: 80, published: "8200", host_ip: 127.0.0.1}, "8201:81/udp", "82"]
    restart: unless-stopped
  beside: {image: busybox:1, init: true, network_mode: "service:main", pid: "service:main", command: sleep 100000}
  linked: {image: busybox:1, command: nslookup friend, links: ["main:friend"], networks: [one]}
networks:
  one: {ipam: {config: [{subnet: 10.78.0.0/24, gateway: 10.78.0.1, ip_range: 10.78.0.128/25}]}}
  two: {internal: true}
  six: {enable_ipv6: true, ipam: {config: [{subnet: "fd00:78::/64"}]}}
secrets: {key: {file: ./web.env}}
configs: {inline: {content: "in $WORD"}}
"""
