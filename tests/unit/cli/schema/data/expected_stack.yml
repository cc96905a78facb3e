version: "3.8"
services:
  db:
    build:
      context: ./db
    healthcheck:
      disable: true
    image: db
    logging:
      driver: syslog
    network_mode: none
  job:
    cgroupns_mode: host
    command: []
    credential_spec:
      file: spec.json
    image: job
    networks:
      pool: null
    volumes:
      - type: cluster
        source: csi
        target: /csi
        cluster: {}
  web:
    build:
      context: web
      dockerfile: D
      args:
        A: 1
      labels:
        - l=1
      cache_from:
        - c
      network: host
      target: t
    cap_add:
      - CHOWN
      - CHOWN
      - KILL
    cap_drop:
      - ALL
    cgroup_parent: parent
    command:
      - b
    configs:
      - source: page
      - source: inline.conf
    container_name: web1
    depends_on:
      - db
    deploy:
      mode: replicated
      replicas: 2
      labels:
        tier: web
      update_config:
        delay: 1s
        failure_action: pause
        monitor: 1m0s
        max_failure_ratio: 0.1
        order: start-first
      rollback_config:
        parallelism: 0
      resources:
        limits:
          cpus: "0.50"
          memory: "1073741824"
          pids: 10
        reservations:
          cpus: 0.25
          memory: "8388608"
          generic_resources:
            - discrete_resource_spec:
                kind: gpu
                value: 1
      restart_policy:
        condition: any
        delay: 5s
        max_attempts: 0
        window: 2m0s
      placement:
        constraints:
          - node.role==worker
        preferences:
          - spread: node.labels.zone
        max_replicas_per_node: 1
      endpoint_mode: vip
    devices:
      - /dev/fuse
    dns:
      - 10.0.0.53
      - 10.0.0.54
    dns_search:
      - example.com
    domainname: example.com
    entrypoint:
      - sh
      - -c
      - echo "a b"
    environment:
      A: override
      B: own
      E: ""
      FROM_CLIENT: mine
      P: /p/web.env
      UNSET: null
    env_file:
      - web.env
    expose:
      - "3000"
    external_links:
      - other
    extra_hosts:
      - a:10.0.0.1
      - z:10.0.0.2
    hostname: other
    healthcheck:
      test:
        - CMD-SHELL
        - curl localhost
        - CMD
        - "true"
      timeout: 5s
      interval: 1m0s
      retries: 3
      start_period: 2s
      start_interval: 1s
    image: nginx:1
    init: false
    ipc: private
    isolation: default
    labels:
      empty: ""
      version: "1.50"
    links:
      - db:database
    logging:
      driver: json-file
      options:
        max-file: "3"
        max-size: 1m
    mac_address: 02:42:ac:11:00:02
    networks:
      back: null
      front: null
    oom_score_adj: 5
    pid: host
    ports:
      - mode: ingress
        target: 80
        protocol: tcp
      - mode: ingress
        target: 9
        published: 9
        protocol: udp
      - mode: ingress
        target: 10
        published: 10
        protocol: udp
      - mode: ingress
        host_ip: 127.0.0.1
        target: 81
        published: 8080
        protocol: tcp
      - mode: ingress
        target: 83
        published: 8082
        protocol: tcp
    privileged: false
    read_only: true
    restart: always
    secrets:
      - source: old
      - source: token
        target: other
      - source: vault
        target: key
        uid: "1"
        gid: "2"
        mode: 288
    security_opt:
      - no-new-privileges
    shm_size: 64m
    stdin_open: true
    stop_grace_period: 1m30s
    stop_signal: SIGINT
    sysctls:
      net.core.somaxconn: "1024"
    tmpfs:
      - /run
    tty: true
    ulimits:
      nofile: 5
      nproc: 3
    user: "5"
    userns_mode: host
    volumes:
      - type: bind
        source: /new
        target: /cache
      - type: volume
        source: data
        target: /data
        volume:
          nocopy: true
      - type: bind
        source: /etc
        target: /host
        bind:
          create_host_path: false
          propagation: slave
          selinux: Z
      - type: tmpfs
        target: /scratch
        tmpfs:
          mode: 493
          size: 1024
      - type: volume
        source: shared
        target: /shared
        consistency: cached
        volume:
          subpath: a
      - type: bind
        source: /p/site
        target: /site/
        read_only: true
        bind:
          propagation: rshared
    working_dir: /srv
    platform: linux/amd64
    pull_policy: always
networks:
  back:
    attachable: false
  front: {}
  pool:
    ipam:
      driver: default
      config:
        - aux_addresses:
            a: 10.2.0.9
          gateway: 10.2.0.1
          ip_range: 10.2.0.0/25
          subnet: 10.2.0.0/24
      options:
        "n": 1
    internal: true
    labels:
      a: b
    enable_ipv6: true
volumes:
  data:
    driver: local
    driver_opts:
      size: "1.50"
    labels:
      a: "true"
      b: "1"
  shared:
    name: shared
    external: true
secrets:
  old:
    name: legacy
    external: true
  token:
    environment: SET
  vault:
    driver: vault
    driver_opts:
      ttl: "5"
configs:
  inline.conf:
    content: text
    name: inline
  page:
    name: page-1
    file: /p/page.html
    labels:
      a: b
    template_driver: golang
x-common:
  init: "no"
  stop_signal: SIGINT
