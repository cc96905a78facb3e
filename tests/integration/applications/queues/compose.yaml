services:
  broker:
    image: rabbitmq:3
    restart: always
    volumes:
      - broker:/var/lib/rabbitmq
  redis:
    image: redis:8
    command: redis-server --appendonly yes --appendfsync always
    restart: always
  app:
    image: python:3.11-slim
    command: sleep infinity
    init: true
    restart: always
    volumes:
      - ./messages.py:/app/messages.py:ro

volumes:
  broker:
