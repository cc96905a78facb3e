# One cache whose data is declared disposable, and one that saves nothing.
services:
  declared:
    image: cache:1
    environment: [RELEASE]
    deploy:
      labels: [swarm.mount./data=disposable]
  memory:
    image: cache:1
    command: [run]
    environment: [RELEASE]
