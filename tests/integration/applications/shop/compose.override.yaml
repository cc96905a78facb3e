# For development.
services:
  web:
    command: python manage.py runserver 0.0.0.0:8000
    environment:
      DEBUG: "1"
    ports:
      - "8002:8000"
    volumes:
      - .:/app
  db:
    volumes:
      - /docker-entrypoint-initdb.d # without the dump
    healthcheck:
      retries: 60
