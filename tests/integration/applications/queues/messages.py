"""messages.py rabbitmq|redis [TEXT...]: appends the texts to a queue, and prints all its messages, which stay."""
import sys

import amqp
import redis


def with_rabbitmq(texts: list[str]) -> list[str]:
    with amqp.Connection("broker", confirm_publish=True, connect_timeout=5) as connection:
        channel = connection.channel()
        channel.queue_declare("orders", durable=True, auto_delete=False)
        for text in texts:
            channel.basic_publish(amqp.Message(text, delivery_mode=2), routing_key="orders")
        return [message.body for message in iter(lambda: channel.basic_get("orders"), None)]


def with_redis(texts: list[str]) -> list[str]:
    client = redis.Redis("redis", decode_responses=True, socket_timeout=5)
    for text in texts:
        client.rpush("orders", text)
    return list(client.lrange("orders", 0, -1))


print(*{"rabbitmq": with_rabbitmq, "redis": with_redis}[sys.argv[1]](sys.argv[2:]))
