services:
  web:
    image: x
    healthcheck: {retries: 9.55556e+38}
    deploy:
      update_config: {parallelism: -1e30}
    ports:
      - target: 9.55556e+38
