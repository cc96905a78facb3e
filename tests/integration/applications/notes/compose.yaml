services:
  app:
    image: python:3.11-slim
    command: python app.py
    working_dir: /app
    restart: unless-stopped
    environment:
      API_TOKEN: ${API_TOKEN}
    ports:
      - "8003:8000"
    volumes:
      - .:/app:ro
      - ./data:/app/data
    healthcheck:
      test: ["CMD", "curl", "-fs", "http://localhost:8000/about"]
      interval: 5s
      timeout: 3s
      retries: 5
    deploy:
      labels:
        swarm.route: notes.test,port=8000
